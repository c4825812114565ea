package dotenv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// ReadNames returns the sorted names of the variables in templates such as .env.example. It ignores their values, and accepts
// an upper-case name without one.
func ReadNames(paths ...string) (all []string, _ error) {
	for _, path := range paths {
		text, err := textfile.Read(path)
		if err != nil {
			return nil, err
		}
		names, err := parseNames(path, string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func parseNames(file, text string) (names []string, _ error) {
	if err := checkReadable(file, text); err != nil {
		return nil, err
	}
	s := &scanner{left: text, at: Position{file, 1}, warn: func(Position, string) {}}
	for s.comments(); s.left != ""; s.comments() {
		at := s.at
		next, err := s.statement()
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s %w", at, err)
		case next.bare && next.name != strings.ToUpper(next.name): // it may be the end of a key, and messages quote names
			return nil, fmt.Errorf("%s %w", at, errSyntax)
		case environ.IsName(next.name): // an import leaves out the others too
			names = append(names, next.name)
		}
	}
	return names, nil
}

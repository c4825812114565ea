package program

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
)

// Dotenv is the content of the files of `hexrd run --import`.
type Dotenv struct {
	paths        []string
	allowedHosts []string
	values       map[string]string
}

// ReadDotenv reads .env files, of which the later ones win. It returns nil if there are none.
func ReadDotenv(paths, allowedHosts []string) (*Dotenv, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	if slices.Contains(paths, "--") {
		return nil, usageError(errors.New("--import needs a file, such as .env"))
	}
	d := &Dotenv{paths: paths, allowedHosts: allowedHosts, values: map[string]string{}}
	for _, path := range paths {
		values, err := dotenv.Read(path)
		if err != nil {
			return nil, usageError(fmt.Errorf("%w. Nothing was imported", err))
		}
		maps.Copy(d.values, values)
	}
	return d, nil
}

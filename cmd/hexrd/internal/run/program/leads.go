package program

import (
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// requireLeads notes the keys whose placeholders are among a role's variables. The program can't know the lead of any other key.
func (f *front) requireLeads(keys []*hexrv1.SecretInfo, vars map[string]string) {
	given := slices.Collect(maps.Values(vars))
	for _, key := range keys {
		if path := key.GetPath(); slices.Contains(given, placeholderOf(path, key.GetBinding())) && !slices.Contains(f.opts.Guessable, path) {
			f.leads[path] = key.GetBinding()
		}
	}
}

func (rs roles) checkGuessable(paths []string) error {
	for _, path := range paths {
		if !rs.have(path) {
			return exit.Usagef("--allow-guessable %q: the agent has no secret at this path", path)
		}
	}
	return nil
}

package program

import (
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// requireLeads notes the keys whose placeholders are among a role's variables. The program can't know the lead of any other key.
func (f *front) requireLeads(keys []*hexrv1.SecretInfo, vars map[string]string) {
	given := slices.Collect(maps.Values(vars))
	for _, key := range keys {
		path := key.GetPath()
		guessable := targets.Guessable(key.GetBinding()) || slices.Contains(f.opts.Guessable, path)
		if !guessable && slices.Contains(given, targets.Placeholder(path, key.GetBinding())) {
			f.leads[path] = key.GetBinding()
		}
	}
}

// commonValue returns the value that all roles have for a variable, or "". Placeholders that differ only in their keys' modes have
// the rest in common.
func commonValue(all []map[string]string, name string) string {
	common := all[0][name]
	for _, vars := range all[1:] {
		if vars[name] == common {
			continue
		}
		if common = presets.WithoutMode(common); presets.WithoutMode(vars[name]) != common {
			return ""
		}
	}
	return common
}

func (rs roles) checkGuessable(paths []string) error {
	for _, path := range paths {
		if !rs.have(path) {
			return exit.Usagef("--allow-guessable %q: the agent has no secret at this path", path)
		}
	}
	return nil
}

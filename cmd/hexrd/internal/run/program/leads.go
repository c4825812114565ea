package program

import (
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	brokerfront "github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// addURLRules tells the front when it may accept the placeholders of a role's keys in URLs. The program knows a key's lead only if
// that key's placeholder is among the role's variables.
func (f *front) addURLRules(keys []*hexrv1.SecretInfo, vars map[string]string) {
	given := slices.Collect(maps.Values(vars))
	for _, key := range keys {
		path, b := key.GetPath(), key.GetBinding()
		rule := brokerfront.URLRule{Targets: b.GetTargets(), Guessable: slices.Contains(f.opts.Guessable, path)}
		if !targets.Guessable(b) && slices.Contains(given, targets.Placeholder(path, b)) {
			rule.Lead = b.GetLead()
		}
		if rule.Lead != "" || f.URLRules[path].Lead == "" { // another role's key at this path may have one
			f.URLRules[path] = rule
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

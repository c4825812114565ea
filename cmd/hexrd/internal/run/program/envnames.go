package program

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
)

// findNames returns the paths of a role's secrets for Config.Names, by variable.
func (s *agentSecrets) findNames(names []string) map[string]string {
	paths := map[string]string{}
	for _, name := range names {
		_, path, err := findVariable(s.all, name)
		info := s.all[path]
		if hasValue := info.GetRole() == nil || info.GetBinding() != nil; err == nil && hasValue && !info.GetDestroyed() && !environ.IsOwn(name) {
			paths[name] = path
		}
	}
	return paths
}

// checkNames fails if the program would lack a variable of Config.Names. It comes last, since the front and cloud roles set some.
// A secret that the roles do not share counts, because its role can read it.
func (a *Access) checkNames(cfg *Config) error {
	var missing, inherited []string
	for _, name := range cfg.Names {
		has := func(r *role) bool {
			return r.secrets.chosen[name] != "" || len(r.secrets.findNames([]string{name})) > 0
		}
		switch _, set := a.vars[name]; {
		case set, environ.IsOwn(name), slices.ContainsFunc(a.roles, has):
		case os.Getenv(name) != "" && (cfg.Sandbox == nil || sandbox.Inherits(name)):
			inherited = append(inherited, name)
		default:
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("--env-names: secrets %w: %s. Import or put them, or comment out their lines", client.ErrNotFound, strings.Join(missing, ", "))
	}
	if len(inherited) > 0 {
		a.Say("not stored in hexrd, so inherited from the environment: %s", notice.ShortList(inherited))
	}
	return nil
}

package program

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/trust"
)

// variablesEnv lists the variables that `hexrd run` has set, separated by commas. A nested run with --only or another identity
// removes them, as when a coding agent starts an MCP server.
const variablesEnv = egress.RunVariablesEnv

// direnvDiffEnv holds the values that direnv has loaded. Those may be withheld secrets, or keys from before their import.
const direnvDiffEnv = "DIRENV_DIFF"

// Env is a program's environment in two layers.
type Env struct {
	Shell environ.List      // what it inherits
	Vars  map[string]string // hexrd's, which win
}

// given returns the value that the program would get for a variable.
func (e Env) given(name string) string { return cmp.Or(e.Vars[name], e.Shell.Get(name)) }

// without returns a copy of e that has the variables in neither layer.
func (e Env) without(names ...string) Env {
	vars := maps.Clone(e.Vars)
	maps.DeleteFunc(vars, func(name, _ string) bool { return slices.Contains(names, name) })
	return Env{e.Shell.Without(names...), vars}
}

// disinherit removes the shell's variables, unless they are essential.
func (e *Env) disinherit(names ...string) {
	e.Shell = e.Shell.Filter(func(name string) bool { return !slices.Contains(names, name) || isEssential(name) })
}

// isEssential reports whether a variable holds no secret, and hexrd or the program need it in order to work.
func isEssential(name string) bool {
	return affectsTrust(name) || slices.Contains([]string{"PATH", "HOME", "NO_PROXY", "no_proxy", libpqCAEnv, client.AddrEnv, client.SocketEnv}, name)
}

func affectsTrust(name string) bool {
	return name == trust.ShellEnv || slices.Contains(trust.Variables, name)
}

// LeaveOuterRun drops the values, placeholders and front of an outer `hexrd run`, and restores the proxy of the user's shell.
// It changes this process's environment, because they must not steer hexrd's own logins and imports either.
func LeaveOuterRun() {
	if shell := egress.ReadShell(); shell.HasProxy() && os.Getenv(variablesEnv) != "" {
		defer shell.Restore()
	}
	for _, name := range slices.DeleteFunc(strings.Split(variablesEnv+","+os.Getenv(variablesEnv), ","), isEssential) {
		_ = os.Unsetenv(name)
	}
}

// Listed returns e.Vars with variablesEnv and trust.ShellEnv. A list that is too long for a variable omits the secrets that are
// stored under their variable's name, which a nested run of the same agent finds by itself.
func (a *Access) Listed(e Env) map[string]string {
	if len(e.Vars) == 0 {
		return nil
	}
	names := slices.AppendSeq(strings.FieldsFunc(e.Shell.Get(variablesEnv), func(r rune) bool { return r == ',' }), maps.Keys(e.Vars))
	slices.Sort(names)
	names = slices.Compact(names)
	if !environ.CanHold(variablesEnv, strings.Join(names, ",")) {
		names = slices.DeleteFunc(names, func(name string) bool { return a.roles.have(name) && !slices.Contains(egress.Variables, name) })
	}
	vars := maps.Clone(e.Vars)
	if slices.ContainsFunc(slices.Collect(maps.Keys(vars)), affectsTrust) {
		vars[trust.ShellEnv] = string(trust.Shell())
	}
	vars[variablesEnv] = strings.Join(names, ",")
	return vars
}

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

// CheckNames fails if the program would lack a variable of Config.Names. It comes last, since the front and cloud roles set some.
// A secret that the roles do not share counts, because its role can read it.
func (a *Access) CheckNames(shell environ.List, vars map[string]string) error {
	var missing, inherited []string
	for _, name := range a.cfg.Names {
		has := func(r *role) bool {
			return r.secrets.chosen[name] != "" || len(r.secrets.findNames([]string{name})) > 0
		}
		switch _, set := vars[name]; {
		case set, environ.IsOwn(name), slices.ContainsFunc(a.roles, has):
		case shell.Get(name) != "":
			inherited = append(inherited, name)
		default:
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		remedy := "Import or put them"
		if caller.IsPersonAsAgent(a.roles[0].client) {
			remedy = "Ask a provisioner to put them"
		}
		return fmt.Errorf("--env-names: secrets %w: %s. %s, or comment out their lines", client.ErrNotFound, strings.Join(missing, ", "), remedy)
	}
	if len(inherited) > 0 {
		a.Say("not stored in hexrd, so inherited from the environment: %s", notice.ShortList(inherited))
	}
	return nil
}

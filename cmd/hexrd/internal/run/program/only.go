package program

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/presets"
)

var errNotNamed = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_SECRET",
	Message: "this program may use only the secrets named in `hexrd run --only`"}

// restrict applies Config.Only. It turns each name into an entry of named, forgets the secrets that no entry names, and
// keeps the program from inheriting them.
func (a *Access) restrict(only []string) error {
	if len(a.roles) > 1 {
		return exit.Usagef("--only gives the program no identity, so it cannot have several roles: choose one with --as or --identity")
	}
	all, named := a.roles[0].secrets.all, a.named
	for i, name := range only {
		if named[name] != "" || a.namedInFiles[name] != "" {
			continue
		}
		if a.cfg.Dotenv.Get(name) != "" && all[name] == nil {
			a.namedInFiles[name] = name
			continue
		}
		variable, path, err := findVariable(all, name)
		if err != nil { // the name may be a pasted key, so the message gives its position
			return fmt.Errorf("--only, name %d: %w", i+1, err)
		}
		if other := named[variable]; other != "" && other != path {
			return exit.Usagef("--only: two secrets would set %s; give one another variable with --env NAME=PATH", variable)
		}
		named[variable] = path
	}
	for name, path := range a.roles[0].secrets.findNames(a.cfg.Names) {
		named[name] = cmp.Or(named[name], path)
	}
	a.plain.disinherit(direnvDiffEnv)
	paths := slices.Collect(maps.Values(named))
	for path := range all {
		if !slices.Contains(paths, path) {
			a.disinheritKeyOf(all[path].GetBinding())
			delete(all, path)
			if !slices.Contains(egress.Variables, path) { // storing one must not turn off the shell's proxy
				a.plain.disinherit(path)
			}
		}
	}
	return nil
}

// disinheritKeyOf removes the shell's variables that may hold the key of a binding's service. A plain run sets them to a placeholder.
func (a *Access) disinheritKeyOf(b *hexrv1.Binding) {
	if service, known := presets.Find(func(s presets.Service) bool { return s.Name == b.GetService() }); known {
		a.plain.disinherit(slices.DeleteFunc(slices.Concat(service.Keys, service.Aliases), a.isNamed)...)
	}
}

// warnOfBaseURLs warns if the program gets a key without the base URL that is stored beside it. Its client would then send
// a gateway's key to the public service.
func (a *Access) warnOfBaseURLs(all map[string]*hexrv1.SecretInfo) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(a.named)), slices.Sorted(maps.Keys(a.namedInFiles))) {
		service, _ := presets.Of(name)
		for _, base := range service.ServerVariables() {
			if exists := all[base] != nil || a.cfg.Dotenv.Get(base) != ""; exists && !a.isNamed(base) && a.plain.Vars[base] == "" {
				a.Say("the program gets %s without %s: add that to --only if the key is for that server", name, base)
			}
		}
	}
}

// findVariable resolves a name of --only. That is a secret's path, or the variable in which a service's clients expect its key.
func findVariable(all map[string]*hexrv1.SecretInfo, name string) (variable, path string, _ error) {
	if info := all[name]; info != nil {
		if environ.IsName(name) {
			return name, name, nil
		}
		if preset, ok := presets.FindPublic(info.GetBinding().GetService()); ok {
			return preset.Keys[0], name, nil
		}
		return "", "", exit.Usagef("%s is not a variable name: use --only NAME --env NAME=%[1]s", name)
	}
	var keys []string
	preset, _ := presets.Of(name)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if preset.IsPublic() && all[path].GetBinding().GetService() == preset.Name {
			keys = append(keys, path)
		}
	}
	switch len(keys) {
	case 0:
		return "", "", fmt.Errorf("the secret is %w. Use a name from `hexrd list`", client.ErrNotFound)
	case 1:
		return name, keys[0], nil
	}
	return "", "", exit.Usagef("%s could be %s: choose with --env %[1]s=PATH", name, strings.Join(keys, " or "))
}

// allowListed is the front's check under --only.
func (s *agentSecrets) allowListed(path string) error {
	if s.all[path] == nil {
		return errNotNamed
	}
	return nil
}

package program

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/presets"
)

// variablesEnv lists the variables that `hexrd run` has set, separated by commas. A nested run with --only or another identity
// removes them, as when a coding agent starts an MCP server.
const variablesEnv = egress.RunVariablesEnv

var errNotNamed = &client.Error{Code: codes.PermissionDenied, Reason: "OTHER_SECRET",
	Message: "this program may use only the secrets named in `hexrd run --only`"}

// restrict applies Config.Only. It turns each name into an entry of named, forgets the secrets that no entry names, and
// keeps the program from inheriting them.
func (sel selection) restrict(only []string) error {
	if len(sel.roles) > 1 {
		return exit.Usagef("--only gives the program no identity, so it cannot have several roles: choose one with --as or --identity")
	}
	all, named := sel.roles[0].secrets.all, sel.named
	for i, name := range only {
		if named[name] != "" {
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
	for name, path := range sel.roles[0].secrets.findNames(sel.names) {
		named[name] = cmp.Or(named[name], path)
	}
	sel.warnOfBaseURLs(all)
	paths := slices.Collect(maps.Values(named))
	for path := range all {
		if !slices.Contains(paths, path) {
			delete(all, path)
			if !slices.Contains(egress.Variables, path) { // storing one must not turn off the shell's proxy
				disinherit(path)
			}
		}
	}
	LeaveOuterRun()
	return nil
}

// LeaveOuterRun keeps the program from inheriting the values, placeholders and front of an outer `hexrd run`.
// It gets back the proxy of the user's shell.
func LeaveOuterRun() {
	if shell := egress.ReadShell(); shell.HasProxy() && os.Getenv(variablesEnv) != "" {
		defer shell.Restore()
	}
	disinherit(append(strings.Split(os.Getenv(variablesEnv), ","), variablesEnv)...)
}

// warnOfBaseURLs warns if the program gets a key without the base URL that is stored beside it. Its client would then send
// a gateway's key to the public service.
func (sel selection) warnOfBaseURLs(all map[string]*hexrv1.SecretInfo) {
	for _, name := range slices.Sorted(maps.Keys(sel.named)) {
		service, _ := presets.Of(name)
		for _, base := range service.ServerVariables() {
			if all[base] != nil && sel.named[base] == "" {
				sel.Say("the program gets %s without %s: add that to --only if the key is for that server", name, base)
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
		if preset, ok := broker.FindPreset(info.GetBinding().GetService()); ok {
			return preset.KeyVars[0], name, nil
		}
		return "", "", exit.Usagef("%s is not a variable name: use --only NAME --env NAME=%[1]s", name)
	}
	var keys []string
	preset, known := broker.PresetOf(name)
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if known && all[path].GetBinding().GetService() == preset.Name {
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

// disinherit removes variables from this process's environment, which the program inherits. It keeps those that hold no secret,
// and that hexrd or the program need in order to work.
func disinherit(names ...string) {
	for _, name := range names {
		if !slices.Contains(caVariables, name) && !slices.Contains([]string{"PATH", "HOME", "NO_PROXY", "no_proxy", libpqCAEnv, client.AddrEnv, client.SocketEnv}, name) {
			_ = os.Unsetenv(name)
		}
	}
}

// listVariables sets variablesEnv. A list that is too long for a variable omits the secrets that are stored under their
// variable's name, which a nested run of the same agent finds by itself.
func (a *Access) listVariables() {
	if len(a.vars) == 0 {
		return
	}
	names := slices.AppendSeq(strings.FieldsFunc(os.Getenv(variablesEnv), func(r rune) bool { return r == ',' }), maps.Keys(a.vars))
	slices.Sort(names)
	names = slices.Compact(names)
	if !environ.CanHold(variablesEnv, strings.Join(names, ",")) {
		names = slices.DeleteFunc(names, func(name string) bool { return a.roles.have(name) && !slices.Contains(egress.Variables, name) })
	}
	a.vars[variablesEnv] = strings.Join(names, ",")
}

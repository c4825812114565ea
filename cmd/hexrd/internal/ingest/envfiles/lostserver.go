package envfiles

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// In a project that keeps copies, a gateway's stored URL outlives its line. A key that is pasted later may be for another server.

// LostServers returns the stored variables that would lead a changed key to a gateway, although no file of the project has them.
func (f *Files) LostServers(key dotenv.Variable, stored calls.Stored, devDir string) (lost []string) {
	if !f.Project.KeepsCopies() {
		return nil
	}
	service := targets.ServiceOf(key.Name, nil).In(key.Name)
	for _, name := range service.ServerVariables() {
		only := map[string]string{name: stored.Plain[name]}
		isGateway := service.OtherServer(func(name string) string { return only[name] }) != ""
		if isGateway && isInAgentScope(name, stored) && isChanged(key, stored, devDir) && !f.isInAnyFile(name) {
			lost = append(lost, name)
		}
	}
	return lost
}

// LostServersAdvice is the refusal for a key with LostServers.
func LostServersAdvice(key dotenv.Variable, lost []string, importCommand string) string {
	return fmt.Sprintf("%s: %s has changed, but would still go to the stored %s, which the file lacks. "+
		"Set %[3]s in the file to the key's server, and run %s", key.At, key.Name, strings.Join(lost, " and "), importCommand)
}

// isInAgentScope reports whether a secret is in the scope that imports write. A role's or the tenant's came from no file.
func isInAgentScope(name string, stored calls.Stored) bool {
	return stored.All[name].GetScope() == stored.Agent.Scope()
}

// isChanged reports whether a file has a real key that is not the stored one.
func isChanged(key dotenv.Variable, stored calls.Stored, devDir string) bool {
	switch before := stored.All[key.Name]; {
	case dotenv.IsNoKey(key.Value):
		return false
	case before == nil: // a plain setting is never stored
		return visibility.Judge(visibility.Variable{Name: key.Name, Value: key.Value}).Kind != visibility.Plain
	case !isInAgentScope(key.Name, stored):
		return false
	case before.GetBinding() != nil:
		return !receipts.Has(devDir, before, []byte(key.Value))
	}
	value, read := stored.Plain[key.Name]
	return read && value != key.Value
}

// isInAnyFile reports whether one of the project's files gives a variable a value, even one that is not rewritten.
func (f *Files) isInAnyFile(name string) bool {
	return f.Get(name) != "" || slices.ContainsFunc(f.Project.Files, func(file string) bool { return ReadOne(f.Project, file).Get(name) != "" })
}

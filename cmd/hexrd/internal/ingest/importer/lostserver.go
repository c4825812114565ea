package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// A gateway's URL is stored, and outlives its line in a rewritten file. A key that is pasted later may be for another server.

// LostServers returns the stored variables that would lead a file's changed key to a gateway, although no file of the project has them.
func LostServers(key dotenv.Variable, stored calls.Stored, project devproject.Project, devDir string) (lost []string) {
	service := serviceOf(key.Name, nil).In(key.Name)
	for _, name := range service.ServerVariables() {
		only := map[string]string{name: stored.Plain[name]}
		isGateway := service.OtherServer(func(name string) string { return only[name] }) != ""
		if isGateway && isInAgentScope(name, stored) && isChanged(key, stored, devDir) && !isInFiles(name, project) {
			lost = append(lost, name)
		}
	}
	return lost
}

// isInAgentScope reports whether a secret is in the scope that imports write. A role's or the tenant's came from no file.
func isInAgentScope(name string, stored calls.Stored) bool {
	return stored.All[name].GetScope() == stored.Agent.Scope()
}

// isChanged reports whether a file has a real key that is not the stored one.
func isChanged(key dotenv.Variable, stored calls.Stored, devDir string) bool {
	switch before := stored.All[key.Name]; {
	case isNoKey(key.Value):
		return false
	case before == nil: // a plain setting is never stored
		return visibility.Judge(visibility.Variable{Name: key.Name, Value: key.Value}).Kind != visibility.Plain
	case !isInAgentScope(key.Name, stored):
		return false
	case before.GetBinding() != nil:
		return !HasReceipt(devDir, before, []byte(key.Value))
	}
	value, read := stored.Plain[key.Name]
	return read && value != key.Value
}

// isInFiles reports whether one of a project's files gives a variable a value, or has a line for it that a rewrite commented out.
func isInFiles(name string, project devproject.Project) bool {
	var env dotenv.Env
	return slices.ContainsFunc(slices.Concat(project.Files, project.Rewritten), func(file string) bool {
		addProjectFile(&env, project, file)
		return env.Get(name) != "" || slices.ContainsFunc(env.Commented(), func(v dotenv.Variable) bool { return v.Name == name })
	})
}

// checkLostServers refuses a key with LostServers, unless this import replaces them.
func (p planner) checkLostServers() error {
	if !p.inDev() {
		return nil
	}
	projects, err := devproject.Load(p.Dir)
	project, _ := projects.At(p.Project).Of(p.agent())
	keepsFiles := len(p.Rewritten) > 0 || len(project.Rewritten) > 0
	if err != nil || !keepsFiles || len(project.Files) == 0 { // a first file has lost nothing
		return err
	}
	isImported := func(name string) bool {
		_, set := p.env.Lookup(name)
		return set
	}
	for _, key := range p.env.Variables() {
		if lost := slices.DeleteFunc(LostServers(key, p.kept, project, p.Dir), isImported); len(lost) > 0 {
			return fmt.Errorf("%s: %s has changed, but would still go to the stored %s, which the file lacks. "+
				"Set %[3]s in the file to the key's server, and import again%s", key.At, key.Name, strings.Join(lost, " and "), p.publicServerAdvice(key.Name, lost))
		}
	}
	return nil
}

// publicServerAdvice returns a further sentence on how to send a key to its public service, if it has one.
func (p planner) publicServerAdvice(key string, servers []string) string {
	service := serviceOf(key, nil)
	if service.Name == "" || service.PerCustomer() {
		return ""
	}
	host := firstHost(service.Binding())
	var steps []string
	for _, name := range servers {
		line := name + "="
		if slices.Contains(service.Base.Variables, name) { // some clients fail on an empty one
			line += "https://" + host + service.Base.Path
		}
		steps = append(steps, "add `"+line+"`")
	}
	if p.commented[key] != nil {
		steps = append(steps, "remove the comment above the key")
	}
	return fmt.Sprintf(". For %s, %s, and run `%s`", host, strings.Join(steps, ", "), p.command(false, host))
}

package sandbox

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/internal/bounded"
)

const (
	brokerSocket = "broker.sock"
	outerFile    = "outer.json"
)

// Outer is what a nested `hexrd run` needs to know about its sandbox. It is in a file, since agents start MCP servers with few variables.
//
// It grants nothing new. The broker serves only the identities of the sandbox's Workload API, whose keys the front offers anyway.
type Outer struct {
	Nodes         []string
	Workload      string // the Workload API, as a URL
	Broker, Proxy string // a socket, and the front's URL
	Mode          devproject.ProxyMode
	Project       devproject.Project // only says which files the program loads
}

// offerNestedRuns is only for a sandbox that has an identity.
func (p *Plan) offerNestedRuns(e program.Endpoints, nodes []string, project devproject.Project) error {
	p.Broker = e.Broker
	text, err := json.Marshal(Outer{
		Nodes: nodes, Workload: "unix://" + p.socket(workloadSocket), Broker: p.socket(brokerSocket), Proxy: p.Proxy, Mode: e.Mode,
		Project: devproject.Project{Dir: project.Dir, Agent: project.Agent, Format: project.Format, Rewritten: project.Rewritten, Loads: project.Loads},
	})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(p.Dir, outerFile), text, 0o600)
}

// FindOuter returns the sandbox around this process, or false if there is none with an identity.
func FindOuter() (o Outer, found bool) {
	text, err := bounded.ReadFile(devproject.SandboxLink+"/"+outerFile, bounded.StateFile)
	found = err == nil && json.Unmarshal(text, &o) == nil
	return o, found
}

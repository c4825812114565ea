package ui

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

// filesView lists the variables that have their value in a project's rewritten files. The console cannot change those.
type filesView struct {
	Dir       string
	Variables []fileVariable // the secrets first
	Err       error
}

// fileVariable describes a line without its value.
type fileVariable struct {
	Name   string
	At     dotenv.Position
	Sight  sight
	Advice *advice // nil for a setting
}

// isProjects reports whether TENANT/AGENT belongs to the project that the console was started in.
func (s *Server) isProjects(agent string) bool {
	return s.cfg.Files != nil && slices.Contains(s.cfg.ProjectAgents, agent)
}

// filesOf returns nil unless an agent's project has rewritten files. stored has the agent's secrets.
func (s *Server) filesOf(agent string, stored []scopeView) *filesView {
	if s.cfg.Files == nil {
		return nil
	}
	files, err := s.cfg.Files(agent)
	if len(files.Project.Rewritten) == 0 {
		return nil
	}
	if err == nil && len(files.Missing) > 0 {
		err = fmt.Errorf("%s is missing", hexrv1.Printable(strings.Join(files.Missing, ", ")))
	}
	view, readable := &filesView{Dir: fromHome(files.Project.Path()), Err: err}, files.Readable()
	for _, v := range files.Variables() {
		isCopied := files.UsesCopy(v, files.Project.ProxyMode()) && hasShared(stored, v.Name)
		if slices.Contains(readable, v.Name) && !isCopied {
			view.Variables = append(view.Variables, describeVariable(v, agent))
		}
	}
	slices.SortStableFunc(view.Variables, func(a, b fileVariable) int { return a.Sight.rank - b.Sight.rank })
	return view
}

// hasShared reports whether the agent or its tenant has a live secret at a path.
func hasShared(groups []scopeView, path string) bool {
	return slices.ContainsFunc(groups, func(g scopeView) bool {
		return strings.HasSuffix(g.Scope, "/*") && slices.ContainsFunc(g.Secrets, func(s *hexrv1.SecretInfo) bool { return s.GetPath() == path && calls.IsLive(s) })
	})
}

// fromHome writes the home directory as ~.
func fromHome(dir string) string {
	home, _ := os.UserHomeDir()
	if rest, err := filepath.Rel(home, dir); err == nil && filepath.IsLocal(rest) {
		return filepath.Join("~", rest)
	}
	return dir
}

func describeVariable(v dotenv.Variable, agent string) fileVariable {
	verdict := visibility.Judge(visibility.Variable{Name: v.Name, Value: v.Value})
	if verdict.Kind == visibility.Plain {
		return fileVariable{Name: v.Name, At: v.At, Sight: sightOfGroup(visibility.Setting)}
	}
	return fileVariable{v.Name, v.At, sightOfGroup(visibility.Readable), adviceOnVariable(verdict, agent, v.At.File)}
}

// fileLine is a line of an imported file that has a real value for a secret's name.
type fileLine struct {
	At    dotenv.Position
	Agent string // whose project has the file
	Wins  bool   // that agent's program gets the line's value even while the secret exists
	Owns  bool   // Wins, and no other agent uses the secret
}

// lineFor looks for a secret's name in the files of its agent, or of the console's project if the secret is the tenant's.
// It returns nil if there is no such line, and for a role's secret, which is more specific than the files.
func (s *Server) lineFor(secret *hexrv1.SecretInfo) *fileLine {
	agent := caller.AgentOf(secret.GetScope())
	if id := hexrv1.SplitID(secret.GetScope()); id.Agent == "" && strings.HasPrefix(s.cfg.Project, id.Tenant+"/") {
		agent = s.cfg.Project
	}
	if s.cfg.Files == nil || !strings.HasSuffix(secret.GetScope(), "/*") {
		return nil
	}
	rewritten, _ := s.cfg.Files(agent) // the list of secrets shows the error
	all := []*envfiles.Files{rewritten}
	for _, name := range rewritten.Project.Files {
		all = append(all, envfiles.ReadOne(rewritten.Project, name))
	}
	for _, files := range all {
		for _, v := range files.Variables() {
			if v.Name == secret.GetPath() && !dotenv.IsNoKey(v.Value) {
				wins := files == rewritten && secret.GetBinding() == nil && !files.UsesCopy(v, files.Project.ProxyMode())
				return &fileLine{At: v.At, Agent: agent, Wins: wins, Owns: wins && readers(secret.GetScope()) == agent}
			}
		}
	}
	return nil
}

// refusal returns an error if the line owns the name, since the program would not get a stored value. l may be nil.
func (l *fileLine) refusal(path string) error {
	if l == nil || !l.Owns {
		return nil
	}
	return fmt.Errorf("%s has its value in %s, so the program would not get a value that you store here. Edit that line, or remove it to use a stored secret",
		path, l.At)
}

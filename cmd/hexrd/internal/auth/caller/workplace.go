package caller

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Workplace decides which agent of the dev cluster the working directory has.
type Workplace struct {
	Dir      string // without symbolic links; empty if it was removed
	Projects devproject.Projects
	// Forgotten are former projects. Their agents still have secrets, which another directory must not get by its name.
	Forgotten devproject.Projects
	Links     devproject.Projects // to contexts
	Control   *dev.Control        // nil until a command needs the cluster
}

// LoadWorkplace reads the projects. It starts no cluster.
func LoadWorkplace() (w Workplace, err error) {
	w.Dir, _ = syscall.Getwd() // os.Getwd prefers $PWD, which has many spellings
	if w.Projects, err = devproject.Load(DevDir()); err == nil {
		w.Forgotten, err = devproject.LoadForgotten(DevDir())
	}
	if err == nil {
		w.Links, err = LoadLinks()
	}
	return w, err
}

// ProjectOf returns an agent's project in or above the working directory, or else its first. It is zero if the agent has none.
func (w Workplace) ProjectOf(agent string) devproject.Project {
	p, _ := slices.Concat(w.Nearest(), w.Projects.Explicit()).Of(agent)
	return p
}

// Owner returns the project that keeps other directories from an agent. A forgotten one does, except in its own directory.
func (w Workplace) Owner(agent string) (_ devproject.Project, claimed bool) {
	if _, wasHere := w.Forgotten.Nearest(w.Dir).Of(agent); wasHere {
		return w.Projects.Owner(agent)
	}
	return slices.Concat(w.Projects, w.Forgotten).Owner(agent)
}

// CheckLinked refuses an agent that the working directory only inherits because its own project was not linked after a move.
func (w Workplace) CheckLinked(agent string) error {
	if app, found := w.leftBehind(agent); found {
		return exit.Usagef("%s. To use %s, the agent of its root, link that one instead", app.Advice(), agent)
	}
	return nil
}

func (w Workplace) leftBehind(agent string) (_ devproject.LeftBehind, found bool) {
	root, inherited := w.Nearest().Of(agent)
	if !inherited {
		return devproject.LeftBehind{}, false
	}
	return w.Projects.LeftBehindAt(root, w.Forgotten, w.Dir)
}

// Nearest returns the projects that apply in the working directory.
func (w Workplace) Nearest() devproject.Projects { return w.Projects.Nearest(w.Dir) }

// NamedAfterDirectory is DefaultAgent's usual reason in a directory without a project.
const NamedAfterDirectory = "named after this directory"

// DefaultAgent returns the agent for a command that names none, and why. It is the first of projects, or else the
// directory's own.
func (w Workplace) DefaultAgent(ctx context.Context, projects devproject.Projects) (agent, why string, err error) {
	agent = DirectoryAgent()
	owner, claimed := w.Owner(agent)
	if !claimed {
		if len(projects) == 0 {
			return agent, NamedAfterDirectory, nil
		}
		// Earlier releases remembered no projects. A later import in a parent directory must not hide their secrets.
		if inUse, err := w.HasSecrets(ctx, agent); inUse || err != nil {
			return agent, NamedAfterDirectory, err
		}
	}
	if len(projects) > 0 {
		return projects[0].Agent, "remembered for " + hexrv1.Printable(projects[0].Dir), nil
	}
	for claimed {
		agent = fmt.Sprintf("%.58s-%08x", owner.Agent, crc32.ChecksumIEEE([]byte(w.Dir+agent)))
		_, claimed = w.Owner(agent)
	}
	return agent, fmt.Sprintf("because %s belongs to %s. If this is the same project, run `hexrd project link %s` or use --as %[1]s",
		owner.Agent, hexrv1.Printable(owner.Dir), w.Projects.AgentToLink(owner)), nil
}

// HasSecrets reports whether an agent or one of its roles has any secret, even a deleted one.
func (w Workplace) HasSecrets(ctx context.Context, agent string) (bool, error) {
	c, err := w.Control.Client(ctx, projectOperator)
	if err != nil {
		return false, err
	}
	defer func() { _ = c.Close() }()
	scope, err := FullScope(ctx, c, agent+"/*")
	if err != nil {
		return false, err
	}
	first, err := calls.First(ctx, c, client.ListOptions{Scope: scope, AllScopes: true, IncludeDeleted: true})
	return first != nil, err
}

// Hidden lists the hidden keys of the projects' agents, without deleted ones. It asks as an operator, so that an agent's audit rows
// show only what the agent did.
func (w Workplace) Hidden(ctx context.Context, projects ...devproject.Project) (all []*hexrv1.SecretInfo, _ error) {
	c, err := w.Control.Client(ctx, projectOperator)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	agents, err := FullScope(ctx, c, "")
	if err != nil {
		return nil, err
	}
	for _, p := range projects {
		infos, err := calls.ListBrief(ctx, c, agents+p.Agent+"/*")
		if err != nil {
			return nil, err
		}
		all = append(all, infos...)
	}
	return slices.DeleteFunc(all, func(s *hexrv1.SecretInfo) bool { return s.GetBinding() == nil || s.GetDeletedAt() != nil }), nil
}

// HiddenKeys is Workplace.Hidden, and starts the dev cluster if necessary.
func HiddenKeys(ctx context.Context, cfg Config, projects ...devproject.Project) ([]*hexrv1.SecretInfo, error) {
	control, err := cfg.FindOrStart(ctx, DevDir())
	if err != nil {
		return nil, err
	}
	return Workplace{Control: control}.Hidden(ctx, projects...)
}

// FullScope expands TENANT/*, TENANT/AGENT/* or TENANT/AGENT/PROCESS.
func FullScope(ctx context.Context, c *client.Client, short string) (string, error) {
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return "", err
	}
	return "spiffe://" + hexrv1.SplitID(who.GetTakenFor()).TrustDomain + "/agent/" + short, nil
}

var agentID = regexp.MustCompile(`^(?:(?:spiffe://[^/]+)?/agent/)?([^/,]+/[^/,]+)`)

// AgentOf returns TENANT/AGENT of a scope, or of an identity in any form that --as takes. It is "" for other classes.
func AgentOf(id string) string {
	if match := agentID.FindStringSubmatch(id); match != nil {
		return match[1]
	}
	return ""
}

// IsAgent reports whether a name has the form TENANT/AGENT.
func IsAgent(name string) bool {
	return name != "" && AgentOf(name) == name && !notInNames.MatchString(strings.Replace(name, "/", "", 1))
}

// Concerns reports whether a row records a call by one of the agents, or a call on their secrets.
func Concerns(r *hexrv1.AuditRow, agents []string) bool {
	return slices.Contains(agents, AgentOf(cmp.Or(r.GetTakenFor(), r.GetCaller()))) || slices.Contains(agents, AgentOf(r.GetScope()))
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9._-]`)

// DirectoryAgent returns the agent that is named after the working directory. A name that had to be changed or shortened
// gets a checksum, which keeps such names apart and fits an agent's 63 characters.
func DirectoryAgent() string {
	dir, _ := os.Getwd()
	name := filepath.Base("/" + dir)
	if valid := fmt.Sprintf("%.54s", notInNames.ReplaceAllString(name, "-")); valid != name {
		name = fmt.Sprintf("%s-%08x", valid, crc32.ChecksumIEEE([]byte(name)))
	}
	return "dev/" + name
}

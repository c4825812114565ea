// Package caller decides which cluster a command calls, and as whom. The result is one value that dials, gets tokens and
// gives a child its environment, so those three cannot disagree.
//
// Flags win over a context, and that over variables. If none names a cluster or an identity, the working directory's project in the dev cluster applies.
package caller

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/shell"
)

// FindTimeout is how long a command waits for a dev cluster that is starting.
const FindTimeout = 60 * time.Second

// Config is what a command line says about its caller.
type Config struct {
	Flags  client.Config
	Class  Class
	Secret Secret
	Log    io.Writer // gets a line for each choice that the user did not make

	Version     string // of this hexrd
	UsesProject bool   // the working directory's project applies, if nothing names a cluster

	As string // TENANT/AGENT of the dev cluster, instead of the working directory's agent
	// WithAgent ends with the flag that names an agent, for a recommendation. It is empty if the command has no such flag.
	WithAgent string

	Context       string // NAME[:CLASS]; empty: HEXR_CONTEXT
	AuditedTenant string // of --caller, if that names an agent or a tenant
}

// Say prints a line to Log.
func (cfg Config) Say(format string, args ...any) {
	_, _ = fmt.Fprintf(cfg.Log, "hexrd: "+format+"\n", args...)
}

// leavesAgentOpen reports whether the command could name whose secrets it means, and does not.
func (cfg Config) leavesAgentOpen() bool {
	return cfg.WithAgent != "" && cfg.As+cfg.Secret.Owner == "" && !strings.Contains(cfg.Secret.Scope, "/")
}

// Caller is a cluster and an identity in it. It does not change, and is safe for concurrent use.
type Caller struct {
	Configured bool   // false: nothing names a cluster, and calls fail with advice
	DevDir     string // directory of the dev cluster; empty: this is another cluster
	Project    string // TENANT/AGENT, if a project chose the command's identity
	// ProjectAgents are Project, and the agents of that project's other environments.
	ProjectAgents []string
	// Provisioner is the second identity of a console in a context, for the pages about secrets. It may be nil.
	Provisioner *client.Config
	Outer       devproject.Outer // see FindOuter

	id     spiffeid.ID       // zero: see Choose
	client client.Config     // complete, so the environment adds nothing to it
	vars   map[string]string // how a child's environment differs from this process's; an empty value removes a variable
	advice string            // sentences on how to use the dev cluster, if no cluster is configured
	class  Class             // that the command needs; it may be empty
	log    io.Writer         // gets the warning of Choose; it may be nil
}

// Resolve returns a command's caller. It starts the dev cluster if the command needs it.
func Resolve(ctx context.Context, cfg Config) (Caller, error) {
	c, err := cfg.resolve(ctx)
	c.class, c.log = cfg.Class, cfg.Log
	return c, err
}

func (cfg Config) resolve(ctx context.Context) (Caller, error) {
	switch in, class, err := cfg.chosenContext(); {
	case err != nil:
		return Caller{}, err
	case in.Name != "" && cfg.As != "":
		return Caller{}, cfg.notInDev()
	case in.Name != "":
		return cfg.inContext(ctx, in, class)
	}
	c := FromFlags(cfg.Flags)
	if c.Configured {
		return cfg.configured(ctx, c)
	}
	w, err := LoadWorkplace()
	if err != nil && cfg.UsesProject {
		return c, err
	}
	// Nobody should change the team's key by habit, or mean to and change the dev cluster's.
	if link, linked := w.Link(); linked && cfg.As == "" && (cfg.UsesProject || cfg.Class == Writer) {
		return c, exit.Usagef("this directory's link applies only to `hexrd run`. To use the team's cluster, add --context %s", link.Context)
	}
	inProject := cfg.UsesProject && len(w.Nearest()) > 0
	if !inProject && cfg.Class != Console && cfg.As == "" {
		return cfg.withoutProject(ctx, w)
	}
	if w.Control, err = cfg.FindOrStart(ctx, DevDir()); err != nil {
		return c, err
	}
	if cfg.As != "" {
		return cfg.forAgent(ctx, w, cfg.As, "agent "+cfg.As)
	}
	if !inProject {
		return InDev(ctx, w.Control, cfg.Flags, projectOperator)
	}
	agent, _, err := w.DefaultAgent(ctx, w.Nearest())
	if err == nil && cfg.leavesAgentOpen() {
		err = w.CheckLinked(agent)
	}
	if err != nil {
		return c, err
	}
	return cfg.forAgent(ctx, w, agent, "project "+agent)
}

// withoutProject uses the agent that last ran in the working directory, or else returns a caller that is not configured. A user who
// has a context may have forgotten --context, and must not store a production secret on their laptop.
func (cfg Config) withoutProject(ctx context.Context, w Workplace) (_ Caller, err error) {
	names, _ := contexts.Names() // there are none without a home directory
	agent := devproject.LastRun(DevDir(), w.Dir)
	if _, claimed := w.Owner(agent); cfg.UsesProject && agent != "" && !claimed && len(names) == 0 {
		if w.Control, err = cfg.FindOrStart(ctx, DevDir()); err != nil {
			return Caller{}, err
		}
		return cfg.forAgent(ctx, w, agent, agent+", which last ran in this directory")
	}
	c := FromFlags(cfg.Flags)
	if c.advice, err = cfg.devAdvice(ctx, w.Nearest()); len(names) > 0 {
		c.advice = "To use one of your contexts, add --context " + hexrv1.Printable(strings.Join(names, " or --context ")) + ". " + c.advice
	}
	return c, err
}

// forAgent returns the identity that the command needs to work on an agent of the dev cluster, and describes that agent to the user.
func (cfg Config) forAgent(ctx context.Context, w Workplace, agent, description string) (Caller, error) {
	id, err := projectCall{w.Control, agent, cfg.Secret}.identity(ctx, cfg.Class)
	if err != nil {
		return Caller{}, err
	}
	cfg.Say("using the dev cluster and %s, as %s", description, classOf(id))
	c, err := InDev(ctx, w.Control, cfg.Flags, id)
	c.Project, c.ProjectAgents = agent, w.AgentsWith(agent)
	return c, err
}

// devAdvice says how to give the command an identity of its class in the dev cluster. It starts no cluster.
func (cfg Config) devAdvice(ctx context.Context, here devproject.Projects) (string, error) {
	call := projectCall{agent: DirectoryAgent(), Secret: cfg.Secret}
	if len(here) > 0 {
		call.agent = here[0].Agent
	}
	id, err := call.identity(ctx, cfg.Class)
	if namesOwnRole := call.reader() == call.agent+"/"+call.Scope; namesOwnRole && cfg.Class == Writer && !call.Provisioned {
		id = call.reader() // outside a project, a provisioner cannot name a role without its agent
	}
	advice := "To use the dev cluster, put `hexrd dev exec " + shell.Word(id) + " --` before this command. "
	if cfg.UsesProject {
		advice = "For a project, change to its directory (`hexrd project list`), or create one here with `hexrd run --import /dev/null -- true`. " + advice
	}
	return advice, err
}

// FromFlags returns the caller that flags and variables name. It ignores projects.
func FromFlags(flags client.Config) Caller {
	all := flags.WithEnvironment()
	c := Caller{client: all, vars: overrides(flags, all)}
	// Even a malformed HEXR_ADDR rules out the dev cluster.
	c.Configured = len(all.Addrs) > 0 || cmp.Or(os.Getenv(client.AddrEnv), all.Socket, all.CertFile, all.TokenFile) != ""
	// A shell of `hexrd dev exec` still has this variable when flags lead to production. Only the identity tells.
	if dir := os.Getenv(dev.DirEnv); dir != "" && dev.Serves(dir, all.Socket) {
		c.DevDir = dir
	}
	return c
}

// InDev returns a caller with identities of the dev cluster.
func InDev(ctx context.Context, control *dev.Control, flags client.Config, ids string) (Caller, error) {
	access, err := control.Access(ctx, ids, 0)
	if err != nil {
		return Caller{}, err
	}
	if len(flags.Addrs) > 0 {
		access.Addrs = flags.Addrs
	}
	flags.Addrs, flags.Socket = access.Addrs, access.Socket
	c := FromFlags(flags)
	c.DevDir = access.Dir
	maps.Copy(c.vars, access.Variables())
	return c, nil
}

// ClientConfig returns the configuration of the caller's clients, or a usage error that says what is missing.
// Call Choose first if you dial with it.
func (c Caller) ClientConfig() (client.Config, error) {
	if !c.Configured {
		return c.client, exit.Usagef("no cluster is configured. %sTo name a cluster, set %s and %s, or give --context", c.advice, client.AddrEnv, client.SocketEnv)
	}
	if err := c.client.Validate(); err != nil {
		return c.client, exit.WrongUsage(err)
	}
	return c.client, nil
}

// Dial returns a new client. ctx bounds only Dial.
func (c Caller) Dial(ctx context.Context) (*client.Client, error) {
	c, err := c.Choose(ctx)
	if err != nil {
		return nil, err
	}
	return client.Dial(ctx, c.client)
}

// DevDir returns the directory of this user's dev cluster.
func DevDir() string { return cmp.Or(os.Getenv(dev.DirEnv), dev.DefaultDir()) }

// FindOrStart is dev.FindOrStart, bounded by FindTimeout. It warns about a cluster that an older hexrd started.
func (cfg Config) FindOrStart(ctx context.Context, dir string) (*dev.Control, error) {
	if devproject.InSandbox() {
		return nil, exit.WrongUsage(devproject.ErrInSandbox)
	}
	ctx, cancel := context.WithTimeout(ctx, FindTimeout)
	defer cancel()
	control, err := dev.FindOrStart(ctx, dir, cfg.Log)
	if err == nil {
		control.WarnIfOlder(ctx, cfg.Version, cfg.Log)
	}
	return control, err
}

package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/trust"
)

const workloadSocket = "workload.sock"

var inherited = lazyregexp.New(`^(PATH|USER|LOGNAME|SHELL|TZ|LANG|LANGUAGE|LC_(ALL|COLLATE|CTYPE|MESSAGES|MONETARY|NUMERIC|TIME)|` +
	`TERM|TERM_PROGRAM|COLORTERM|NO_COLOR|COLUMNS|LINES|DO_NOT_TRACK|VIRTUAL_ENV|CONDA_PREFIX|GIT_(AUTHOR|COMMITTER)_(NAME|EMAIL)|` +
	`HEXR_(ADDR|VAULT_URL|TENANT|AGENT_NAME))$`)

// Inherits reports whether a sandboxed program gets this variable from the shell.
func Inherits(name string) bool { return inherited.MatchString(name) }

// Redirect returns where to write a file that the program expects at path. A link leads there, since a mount would not follow updates.
func (p *Plan) Redirect(path string) (string, error) {
	if p.mountAt(path).Source != "" {
		return "", fmt.Errorf("--file %s: in the sandbox, use a path outside the project and the home directory, such as in /dev/shm", path)
	}
	p.Links[path] = filepath.Join(p.Dir, "files", path)
	return p.Links[path], os.MkdirAll(filepath.Dir(p.Links[path]), 0o700)
}

// Connect completes the plan. With a zero cluster, the program has no identity. Call it before Redirect.
func (p *Plan) Connect(ctx context.Context, e program.Endpoints, cluster client.Config, project devproject.Project) error {
	if err := p.refuse(dev.RealPath(e.Dir), "the sockets of other sandboxes"); err != nil {
		return exit.WrongUsage(err)
	}
	p.Dir = e.Dir
	p.mount(Mount{Source: dev.RealPath(e.Dir), Target: e.Dir})
	p.Links[devproject.SandboxLink] = e.Dir
	if err := cmp.Or(p.protectHooks(ctx), p.keepWorktrees()); err != nil {
		return err
	}
	p.summarize(e)
	p.Proxy, p.Nodes, p.Outbound = e.Proxy, cluster.Addrs, distinct(p.Outbound, e.Ports, cluster.Addrs)
	if p.Workload = strings.TrimPrefix(cluster.Socket, "unix://"); p.Workload != "" {
		bundle, err := bounded.ReadFile(cluster.BundleFile, bounded.StateFile)
		if err := cmp.Or(err, os.WriteFile(p.bundle(), bundle, 0o600), p.offerNestedRuns(e, cluster.Addrs, project)); err != nil {
			return err
		}
	}
	hosts := filepath.Join(p.Dir, "hosts")
	p.replace("/etc/hosts", hosts)
	for _, file := range trust.SystemFiles {
		p.replace(file, e.CAs)
	}
	return os.WriteFile(hosts, p.planTunnels(distinct(e.Bound, p.Reach)), 0o600)
}

func (p *Plan) bundle() string { return filepath.Join(p.Dir, "cluster.pem") }

func (p *Plan) replace(systemFile, with string) {
	if target, err := filepath.EvalSymlinks(systemFile); err == nil {
		p.mount(Mount{Source: with, Target: target})
	}
}

func (p *Plan) summarize(e program.Endpoints) {
	var writable, readOnly []string
	for _, m := range p.Mounts {
		if m.Chosen && m.Writable {
			writable = append(writable, p.short(m.Target))
		} else if !m.Writable && (m.Chosen || within(p.Project, m.Target)) {
			readOnly = append(readOnly, p.short(m.Target))
		}
	}
	reachable := flagValues(distinct(e.Bound, e.Databases, p.Reach, p.Outbound))
	line := fmt.Sprintf("sandbox: can write %s; can reach %s", strings.Join(append(writable, "a private home and /tmp"), ", "),
		cmp.Or(strings.Join(reachable, ", "), "no hosts"))
	if len(readOnly) > 0 {
		line += "; read-only without --write: " + strings.Join(readOnly, ", ")
	}
	if len(p.Published) > 0 {
		line += "; publishes " + strings.Join(p.Published, ", ")
	}
	p.notice("%s", line)
}

// Environment returns hexrd's own variables with a few of the shell's.
func (p *Plan) Environment(shell environ.List, own map[string]string) environ.List {
	fixed := map[string]string{"HOME": p.Home, "PWD": p.WorkDir, devproject.SandboxEnv: "1"}
	if p.Workload != "" {
		fixed[client.SocketEnv], fixed[client.CAFileEnv] = "unix://"+filepath.Join(p.Dir, workloadSocket), p.bundle()
	}
	return shell.Filter(Inherits).With(p.Vars).With(own).With(fixed)
}

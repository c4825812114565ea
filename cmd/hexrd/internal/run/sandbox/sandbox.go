// Package sandbox confines a program with the system's bubblewrap, for `hexrd run --sandbox`.
//
//	hexrd run ── bwrap ── hexrd (PID 1) ── program
//	    └───── unix sockets ─────┘
//
// New decides what the program can see, and Connect adds what it can reach. The Plan then travels from the sidecar to the
// first process, which calls Open, and on to PID 1, which calls Enter.
//
// Nothing that the program can write may widen a later plan. That includes the project, the private home and its agent's secrets.
package sandbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// Config describes a sandbox. Its paths are absolute.
type Config struct {
	devproject.Sandbox
	Project, WorkDir string   // without symbolic links
	Cluster          []string // the directories with the dev cluster's files and sockets
	Imported         []string // files with keys
	SparePorts       []int    // those of Publish that may be busy
	Rewritten        []string // those of Imported that get placeholders before the program starts
}

// Plan is a sandbox that has not started yet. Its exported fields pass between processes.
type Plan struct {
	Bwrap, Hexrd           string // programs
	Project, WorkDir, Home string
	Dir                    string // this run's files and sockets, read-only inside

	Mounts []Mount           // parents first
	Links  map[string]string // targets of symbolic links
	Vars   map[string]string // that carry the user's settings
	Hooks  []string          // git's directories

	Reach     []string          // HOST:PORT that the proxy allows without a placeholder
	Outbound  []string          // loopback addresses that lead to the same address outside
	Nodes     []string          // those of Outbound that are the cluster's
	Published []string          // loopback addresses that lead to the same port inside
	Spare     []int             // published ports that may be busy
	Workload  string            // the Workload API's socket; empty: the program has no identity
	Broker    string            // the broker's socket, for nested runs; only with Workload
	Proxy     string            // the front's URL, with its password
	Tunnels   map[string]string // HOST:PORT, by the loopback address that stands for it

	Occupant Occupant
	Notices  []string // to print at the start
}

// New plans a sandbox, or says why it would not protect the keys. It creates only the private home.
func New(cfg Config) (_ *Plan, err error) {
	p := &Plan{Project: cfg.Project, WorkDir: cfg.WorkDir, Spare: cfg.SparePorts, Links: map[string]string{}, Tunnels: map[string]string{}}
	if p.Bwrap, err = findBubblewrap(); err != nil {
		return nil, err
	}
	if p.Hexrd, err = os.Executable(); err != nil {
		return nil, err
	}
	home := filepath.Clean(os.Getenv("HOME"))
	if !filepath.IsAbs(home) || home == "/" || cfg.WorkDir == "" {
		return nil, errors.New("the sandbox needs a working directory, and a home directory in HOME")
	}
	if p.Home = dev.RealPath(home); p.Home != home {
		p.Links[home] = p.Home
	}
	if err := p.planPorts(cfg.Sandbox); err != nil {
		return nil, err
	}
	homes := dev.RealPath(stateDir())
	private := filepath.Join(homes, localstate.DirName(p.Project))
	if err := p.planMounts(p.withRepository(cfg.Sandbox), private); err != nil {
		return nil, err
	}
	p.mountInstructions()
	if err := p.checkHidden(cfg, homes); err != nil {
		return nil, err
	}
	if err := p.checkWorktree(cfg.Cluster); err != nil {
		return nil, err
	}
	if os.Getuid() == 0 {
		p.notice("warning: as root, the program can read all of /etc, including private keys. Use an ordinary user")
	}
	return p, os.MkdirAll(private, 0o700)
}

func (p *Plan) notice(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !slices.Contains(p.Notices, line) {
		p.Notices = append(p.Notices, line)
	}
}

// short returns a path for a message.
func (p *Plan) short(path string) string {
	if within(p.WorkDir, path) && path != p.WorkDir {
		path, _ = filepath.Rel(p.WorkDir, path)
	} else if within(p.Home, path) {
		path = "~" + strings.TrimPrefix(path, p.Home)
	}
	return hexrv1.Printable(path)
}

// systemProgram returns a program's path, or "". It ignores PATH, which may lead into the project.
func systemProgram(name string) string {
	for _, dir := range []string{"/usr/bin", "/bin", "/usr/local/bin", "/run/current-system/sw/bin"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

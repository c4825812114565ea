package scenarios

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// machines gives each story a home directory and a dev cluster. The homes are under root.
type machines struct {
	t           *testing.T
	root        string
	program     string
	variables   []string // every command gets these, and none of the developer's but PATH
	startShared func() error
}

func newMachines(t *testing.T) *machines {
	t.Helper()
	root, err := os.MkdirTemp("", "hx") // t.TempDir is too long for the paths of unix sockets
	if err != nil {
		t.Fatal(err)
	}
	m := &machines{t: t, root: root}
	t.Cleanup(m.close)
	if m.root, err = filepath.EvalSymlinks(root); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(m.root, "bin")
	m.program = filepath.Join(bin, "hexrd")
	if err := os.Mkdir(bin, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(testcluster.Program(t), m.program); err != nil {
		t.Fatal(err)
	}
	docs, err := filepath.Abs("../../docs")
	if err != nil {
		t.Fatal(err)
	}
	m.variables = append(serveStandIn(t, m.root),
		"PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+m.root, "MANUAL="+docs, "PROVISIONER=/hexr/provisioner/dev/ann")
	m.startShared = sync.OnceValue(func() error { return m.hexrd(m.sharedHome(), "run", "--as", "dev/first", "--", "true") })
	return m
}

func (m *machines) sharedHome() string { return filepath.Join(m.root, "shared") }

func stateDir(home string) string   { return filepath.Join(home, "state") }
func clusterDir(home string) string { return filepath.Join(stateDir(home), localstate.DevName) }

func (m *machines) environment(home string) []string {
	return slices.Concat(m.variables, []string{"HOME=" + home, "XDG_STATE_HOME=" + stateDir(home)})
}

// prepare makes the story's directory its home. On a machine of its own, no cluster runs until a command starts one.
func (m *machines) prepare(env *testscript.Env, s story) error {
	home := env.WorkDir
	env.Vars = append(env.Vars, m.environment(home)...)
	if runtime.GOOS == "linux" {
		tmpfs, err := os.MkdirTemp("/dev/shm", "hx")
		if err != nil {
			return err
		}
		m.t.Cleanup(func() { _ = os.RemoveAll(tmpfs) })
		env.Setenv("TMPFS", tmpfs)
	}
	if s.ownMachine {
		env.Defer(func() { m.stopCluster(home) })
		return nil
	}
	env.Setenv(dev.DirEnv, clusterDir(m.sharedHome()))
	return m.startShared()
}

// hexrd runs the program outside any story.
func (m *machines) hexrd(home string, args ...string) error {
	if err := os.MkdirAll(home, 0o700); err != nil {
		return err
	}
	cmd := exec.Command(m.program, args...)
	cmd.Dir, cmd.Env = home, m.environment(home)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("hexrd %v in %s: %w: %s", args, home, err, out)
	}
	return nil
}

func (m *machines) stopCluster(home string) {
	if !dev.IsRunning(clusterDir(home)) {
		return
	}
	if err := m.hexrd(home, "dev", "stop"); err != nil {
		m.t.Error(err)
	}
}

// close stops the shared cluster, and any that a background command started while its story was ending.
func (m *machines) close() {
	if err := checkStateIsKnown(m.sharedHome()); err != nil {
		m.t.Error(err)
	}
	homes, _ := os.ReadDir(m.root)
	for _, home := range homes {
		if home.IsDir() {
			m.stopCluster(filepath.Join(m.root, home.Name()))
		}
	}
	if err := os.RemoveAll(m.root); err != nil {
		m.t.Error(err)
	}
}

// checkStateIsKnown fails if hexrd has left a file that its backups, restores and cleanups know nothing about.
func checkStateIsKnown(home string) error {
	if files := localstate.Unknown(stateDir(home)); len(files) > 0 {
		return fmt.Errorf("localstate.Table does not say what the commands do with %q", files)
	}
	return nil
}

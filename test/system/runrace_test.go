package system

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestDevStartRace: in `hexrd dev & hexrd dev exec ...`, whichever command loses the directory uses the other's cluster.
func TestDevStartRace(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for name, devLoses := range map[string]bool{"at once": false, "hexrd dev loses": true} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			dir := filepath.Join(home, "d")
			defer func() { _, _ = inHome(t, home, "dev", "--dir", dir, "stop") }()
			release := func(*testcluster.Buffer) {}
			var other errgroup.Group
			if devLoses {
				release = holdStart(t, dir)
			}
			cmd, out := exec.CommandContext(t.Context(), binary(t), "dev", "--dir", dir, "--nodes", "2"), &testcluster.Buffer{}
			cmd.Stdout, cmd.Stderr = out, out
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			other.Go(func() error { _, err := inHome(t, home, "dev", "exec", "--dir", dir, "acme/a", "true"); return err })
			release(out)
			if err := other.Wait(); err != nil {
				t.Fatal(err)
			}
			testcluster.Until(t, "hexrd dev to be ready", func() bool { return strings.Contains(out.String(), "It runs") })
			if nodes, err := inHome(t, home, "dev", "--dir", dir, "nodes"); strings.Count(nodes, " running ") != 2 {
				t.Errorf("want two nodes: %v: %s", err, nodes)
			}
			_ = cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil || dev.IsRunning(dir) {
				t.Errorf("SIGTERM did not stop the cluster: %v: %s", err, out)
			}
		})
	}
}

// heldWriter blocks until it is closed.
type heldWriter chan struct{}

func (w heldWriter) Write(p []byte) (int, error) { <-w; return len(p), nil }

// holdStart starts a single node in dir. The start finishes only after release has seen a `hexrd dev` lose to it.
func holdStart(t *testing.T, dir string) (release func(*testcluster.Buffer)) {
	held := make(heldWriter)
	cfg := dev.Config{Dir: dir, Nodes: 1, Program: binary(t), Progress: held}
	var winner errgroup.Group
	winner.Go(func() error {
		c, err := dev.Start(t.Context(), cfg)
		if err != nil {
			return err
		}
		<-c.Stopped()
		return c.Close()
	})
	t.Cleanup(func() {
		if err := winner.Wait(); err != nil {
			t.Error(err)
		}
	})
	testcluster.Until(t, "the winner's lock", func() bool { return dev.IsRunning(dir) })
	return func(out *testcluster.Buffer) {
		defer close(held)
		testcluster.Until(t, "hexrd dev to lose", func() bool { return strings.Contains(out.String(), "using that one") })
	}
}

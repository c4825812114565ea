package dev

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// progress passes on the lines of a cluster.
type progress chan string

func (p progress) Write(line []byte) (int, error) {
	p <- string(line)
	return len(line), nil
}

func TestRestarts(t *testing.T) {
	for name, test := range map[string]struct {
		script    string // $0 has a line for each run
		stableRun time.Duration
		meanwhile func(*Cluster, *child) // after the first failure
		runs      int
	}{
		"the budget ends":      {"exit 1", time.Hour, nil, 1 + maxRestarts},
		"a long run renews it": {`[ $(wc -l <"$0") -eq 15 ] || kill -KILL $$`, 0, nil, 15},
		"a clean exit":         {"exit 0", time.Hour, nil, 1},
		"dev kill":             {"exit 1", time.Hour, func(_ *Cluster, ch *child) { _ = ch.process.Signal(syscall.SIGKILL) }, 1},
		"dev start":            {"exit 1", time.Hour, func(c *Cluster, ch *child) { _ = c.startChild(ch, Command{LogFile: os.DevNull}) }, 1},
		"the program is gone":  {"exit 1", time.Hour, func(c *Cluster, _ *child) { c.program += ".gone" }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			said, log, ch := make(progress, 100), filepath.Join(t.TempDir(), "log"), &child{}
			c, err := open(Config{Dir: t.TempDir(), Program: "/bin/sh", Restart: true, Progress: said})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			c.restartPause, c.stableRun = 0, test.stableRun
			backup, err := lockStart(t.Context(), c.cfg.Dir)
			if err != nil {
				t.Fatal(err)
			}
			c.mu.Lock()
			err = c.startChild(ch, Command{Args: []string{"-c", "echo run; " + test.script, log}, LogFile: log})
			c.mu.Unlock()
			if err == nil && test.meanwhile != nil {
				<-said
				c.mu.Lock()
				test.meanwhile(c, ch)
				c.mu.Unlock()
			}
			_ = backup.Close()
			c.supervising.Wait()
			if out, _ := os.ReadFile(log); string(out) != strings.Repeat("run\n", test.runs) || ch.process == nil {
				t.Errorf("want %d runs, got %q and process %v: %v", test.runs, out, ch.process, err)
			}
		})
	}
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

// machine runs the baselines beside the cluster: three echo servers and three bare raft servers, each in its own
// process.
type machine struct {
	echoes []*subprocess.Process
	rafts  []*subprocess.Process
	dir    string
}

const (
	servers        = 3
	nodeTimerSlack = 500_000 // ns
)

func startMachine(ctx context.Context, dir string, id client.Config) (_ *machine, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	m := &machine{dir: dir}
	defer func() {
		if err != nil {
			err = errors.Join(err, m.close())
		}
	}()
	files := []string{"--cert", id.CertFile, "--key", id.KeyFile, "--bundle", id.BundleFile}
	ports, peers := dev.NewPorts(), make([]string, servers)
	for i := range peers {
		addr, err := ports.Free(ctx)
		if err != nil {
			return nil, err
		}
		peers[i] = fmt.Sprintf("r%d=%s", i+1, addr)
	}
	for i := range servers {
		p, err := startLikeNode(ctx, self, append([]string{"serve-echo"}, files...)...)
		if err != nil {
			return nil, err
		}
		m.echoes = append(m.echoes, p)
		p, err = startLikeNode(ctx, self, append([]string{
			"serve-raft", "--id", fmt.Sprintf("r%d", i+1), "--peers", strings.Join(peers, ","),
			"--dir", filepath.Join(dir, fmt.Sprintf("raft-%d", i+1)),
		}, files...)...)
		if err != nil {
			return nil, err
		}
		m.rafts = append(m.rafts, p)
	}
	return m, nil
}

// startLikeNode starts a process with the timer slack that a node uses (docs/decisions/0008-late-timers.md). A child
// inherits the slack of the thread that starts it.
func startLikeNode(ctx context.Context, program string, args ...string) (*subprocess.Process, error) {
	runtime.LockOSThread() // stays locked after an error, so that the thread ends with its goroutine
	own, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, nodeTimerSlack, 0, 0, 0); err != nil {
		return nil, err
	}
	p, started := subprocess.Start(ctx, program, args...)
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(own), 0, 0, 0); err != nil {
		return p, errors.Join(started, err)
	}
	runtime.UnlockOSThread()
	return p, started
}

func (m *machine) close() error {
	var errs []error
	for _, c := range append(m.echoes, m.rafts...) {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}

// echo is the rate of the echo servers under the load of a configuration.
func (m *machine) echo(ctx context.Context, c bench.Config) (bench.Rate, error) {
	var addrs []string
	for _, e := range m.echoes {
		addrs = append(addrs, e.Ready)
	}
	return echo(ctx, c, addrs)
}

// raft is the rate of bare appends.
func (m *machine) raft(ctx context.Context, o subprocess.Order) (bench.Rate, error) {
	ctx, cancel := context.WithTimeout(ctx, raftLeaderWait)
	defer cancel()
	for {
		for _, c := range m.rafts {
			rate, err := c.Ask(o)
			if err == nil {
				return rate, nil
			}
			if err.Error() != errNotLeader.Error() { // compared as text, because it came through a pipe
				return bench.Rate{}, fmt.Errorf("bare raft: %w", err)
			}
		}
		if sleep(ctx, raftLeaderPoll) != nil {
			return bench.Rate{}, errors.New("bare raft: no server leads")
		}
	}
}

const (
	raftLeaderWait = 30 * time.Second
	raftLeaderPoll = 100 * time.Millisecond

	syncBlock  = 4096
	syncBlocks = 256
)

// syncs measures how many synced writes the disk makes in a second.
func (m *machine) syncs(ctx context.Context, d time.Duration) (float64, error) {
	f, err := os.CreateTemp(m.dir, "sync-")
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close(); _ = os.Remove(f.Name()) }()
	block := bench.Value(syncBlock)
	begin, n := time.Now(), 0
	for ; time.Since(begin) < d && ctx.Err() == nil; n++ {
		if _, err := f.WriteAt(block, int64(n%syncBlocks)*syncBlock); err != nil {
			return 0, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return 0, fmt.Errorf("sync: %w", err)
		}
	}
	return float64(n) / time.Since(begin).Seconds(), ctx.Err()
}

// machineName says what the figures were measured on.
func machineName() string {
	model := "unknown processor"
	if data, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(data)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	return fmt.Sprintf("%d cores (%s), %s", runtime.NumCPU(), model, runtime.Version())
}

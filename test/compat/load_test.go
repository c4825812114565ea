//go:build compat

package compat

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/time/rate"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	writers       = 4
	putsPerSecond = 50
)

// load is agents that put new secrets and read them back. No call may fail.
type load struct {
	c      cluster
	client *client.Client
	acked  [writers]atomic.Uint64 // puts of each writer
	failed atomic.Bool
	stop   func()
}

func loadPath(writer int, n uint64) string { return fmt.Sprintf("load/%d/%d", writer, n) }

func startLoad(c cluster) *load {
	for _, limit := range []string{"agent_secrets_max", "rate_per_second"} {
		c.succeeds()(c.client(operator).SetSetting(c.t.Context(), limit, "1000000"))
	}
	l := &load{c: c, client: c.client(agent("load", "bot/main"))}
	running, cancel := context.WithCancel(context.Background())
	pace := rate.NewLimiter(putsPerSecond, 1)
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for pace.Wait(running) == nil {
				if err := l.step(w); err != nil {
					c.t.Errorf("writer %d: %v", w, err)
					l.failed.Store(true)
					return
				}
			}
		})
	}
	l.stop = func() { cancel(); wg.Wait() }
	c.t.Cleanup(l.stop)
	return l
}

func (l *load) step(writer int) error {
	ctx := context.Background() // stop lets a call finish, so that each put has a known outcome; the client's timeout bounds it
	path := loadPath(writer, l.acked[writer].Load())
	if _, err := l.client.Put(ctx, path, valueOf(path, 1), client.PutOptions{}); err != nil {
		return fmt.Errorf("put %s: %w", path, err)
	}
	l.acked[writer].Add(1)
	return l.readBack(ctx, path)
}

func (l *load) readBack(ctx context.Context, path string) error {
	s, err := l.client.Get(ctx, path)
	if err != nil {
		return fmt.Errorf("get %s: %w", path, err)
	}
	if s.Version != 1 || !bytes.Equal(s.Reveal(), valueOf(path, 1)) {
		return fmt.Errorf("%s is not what was put: it has version %d", path, s.Version)
	}
	return nil
}

// progress waits until one writer has made a few more puts. Each is a log entry of its own.
func (l *load) progress() {
	const puts = 5
	l.c.t.Helper()
	goal := l.acked[0].Load() + puts
	testcluster.Until(l.c.t, "the load to make progress", func() bool { return l.acked[0].Load() >= goal || l.failed.Load() })
	if l.failed.Load() {
		l.c.t.FailNow()
	}
}

// verify stops the load, and checks that each acknowledged put is stored and has exactly one audit row.
func (l *load) verify() {
	t := l.c.t
	t.Helper()
	l.stop()
	audited := map[string]int{}
	for _, encoded := range l.c.auditRows() {
		row, err := audit.DecodeRow(encoded)
		check(t, err)
		if row.Operation == audit.OpPut && row.Outcome == audit.Granted {
			audited[row.Path]++
		}
	}
	total := 0
	for w := range writers {
		for n := range l.acked[w].Load() {
			path := loadPath(w, n)
			check(t, l.readBack(t.Context(), path))
			if total++; audited[path] != 1 {
				t.Errorf("the put of %s has %d audit rows", path, audited[path])
			}
		}
	}
	t.Logf("%d acknowledged puts are stored and audited", total)
}

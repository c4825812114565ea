package main

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

const roundPause = 50 * time.Millisecond

// callers is the Go load of the balancer table. callers.py is the same in Python.
type callers struct {
	mu    sync.Mutex
	seen  bench.Rate
	began [4]time.Time // of each caller's last finished round
}

func newCallersCommand() *cobra.Command {
	return &cobra.Command{
		Use: "callers", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			shared, err := client.Dial(cmd.Context(), client.Config{})
			if err != nil {
				return err
			}
			defer func() { _ = shared.Close() }()
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			c := &callers{seen: bench.Rate{Errors: map[string]int64{}}}
			withShared := func(ctx context.Context) error { return putGetList(ctx, shared) }
			for i, round := range []func(context.Context) error{withShared, withShared, withShared, withNewClient} {
				running.Go(func() { c.repeat(ctx, i, round) })
			}
			return subprocess.Obey(ctx, os.Stdin, os.Stdout, "Go", c.report)
		},
	}
}

// putGetList uses both of a client's connections, the session and gRPC.
func putGetList(ctx context.Context, c *client.Client) error {
	if _, err := c.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		return err
	}
	if _, err := c.Get(ctx, "k"); err != nil {
		return err
	}
	for _, err := range c.List(ctx, client.ListOptions{}) {
		if err != nil {
			return err
		}
	}
	return nil
}

func withNewClient(ctx context.Context) error {
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		return err
	}
	return errors.Join(putGetList(ctx, c), c.Close())
}

func (c *callers) repeat(ctx context.Context, caller int, round func(context.Context) error) {
	for sleep(ctx, roundPause) == nil {
		began := time.Now()
		err := round(ctx)
		c.mu.Lock()
		c.began[caller], c.seen.Latency.Max = began, max(c.seen.Latency.Max, time.Since(began).Microseconds())
		if err != nil {
			c.seen.Errors[err.Error()]++
		}
		c.mu.Unlock()
	}
}

// report waits for a new round of each caller. It returns the errors and the slowest round since the last report.
func (c *callers) report(ctx context.Context, _ subprocess.Order) (bench.Rate, error) {
	for asked := time.Now(); sleep(ctx, roundPause) == nil; {
		if seen, ok := c.take(asked); ok {
			return seen, nil
		}
	}
	return bench.Rate{}, ctx.Err()
}

func (c *callers) take(after time.Time) (seen bench.Rate, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, began := range c.began {
		if began.Before(after) {
			return seen, false
		}
	}
	seen, c.seen = c.seen, bench.Rate{Errors: map[string]int64{}}
	return seen, true
}

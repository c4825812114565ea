package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hexrdev/hexrd/client"
)

const (
	writers     = 128 // workers that write the secrets before a load
	pathPattern = "bench/%07d"
	pathPrefix  = "bench/"
)

// callers are the clients of a load on hexrd.
type callers struct {
	*Connections[*client.Client]
	cfg Config
}

func openCallers(ctx context.Context, c Config, workers int, addrs []string) (*callers, error) {
	conns, err := Connect(workers, len(c.Identities), addrs, func(identity int, addr string) (*client.Client, error) {
		cfg := c.Identities[identity]
		cfg.Addrs, cfg.OnlyAddrs = []string{addr}, true
		return client.Dial(ctx, cfg)
	})
	return &callers{conns, c}, err
}

// Prepare writes each identity's secrets once, beginning with the number from.
func Prepare(ctx context.Context, c Config, from int) error {
	workers := max(writers, len(c.Identities))
	callers, err := openCallers(ctx, c, workers, addrsOf(c.Nodes))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	next := make([]atomic.Int64, len(c.Identities)) // each identity's next secret
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			value := Value(c.ValueSize)
			for ctx.Err() == nil {
				n := from + int(next[w%len(next)].Add(1)) - 1
				if n >= c.Each() {
					return
				}
				if _, err := callers.OfWorker[w].Put(ctx, Path(n), value, client.PutOptions{}); err != nil {
					cancel(fmt.Errorf("write the secrets to read: %w", err))
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(context.Cause(ctx), callers.Close())
}

// Path returns the path of an identity's secret number n.
func Path(n int) string { return fmt.Sprintf(pathPattern, n) }

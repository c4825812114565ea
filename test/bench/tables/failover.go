package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
)

const (
	failoverLoad  = 4 // workers that put throughout a failover
	failoverLimit = 30 * time.Second
)

// loss is a way to lose the leader.
type loss struct {
	row    string
	signal string
	back   func(ctx context.Context, id string) error // brings the node back
	need   int                                        // how many callers must succeed again
}

// failover kills or pauses the leader several times, and measures how long it takes until new puts succeed. The callers
// put throughout, with clients that know all nodes.
func (r *standard) failover(ctx context.Context) ([]row, error) {
	if r.failovers == 0 {
		return nil, nil
	}
	failed := int64(0)
	var rows []row
	for _, l := range []loss{
		{"leader SIGKILL until a put succeeds", "KILL", r.startNode, 1},
		{"leader SIGSTOP until every client's put succeeds", "STOP", r.resume, failoverLoad},
	} {
		var took []float64
		for i := range r.failovers {
			d, errs, err := r.failOnce(ctx, l)
			if err != nil {
				return nil, fmt.Errorf("failover: %w", err)
			}
			r.say("%s %d: %.2f s, %d errors", l.row, i+1, d.Seconds(), errs)
			took, failed = append(took, d.Seconds()), failed+errs
		}
		rows = append(rows, row{Name: fmt.Sprintf("%s, median of %d", l.row, r.failovers), Value: median(took), Unit: "s", Rounds: took})
	}
	rows[0] = rows[0].atMost(0.2)
	return append(rows, row{Name: "client errors during failovers", Value: float64(failed)}.atMost(0)), nil
}

// losses is what the callers of one failover see.
type losses struct {
	mu     sync.Mutex
	gone   time.Time // when the leader was lost; zero before that
	need   int       // how many more callers must have a successful put that began after gone
	last   time.Time // when need reached 0
	errors int64
	back   chan struct{} // closed when need reaches 0
}

// put records the result of a put. isBack says whether its caller has already succeeded since the leader was lost, and
// put returns the new value of that.
func (k *losses) put(began time.Time, err error, isBack bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil {
		k.errors++
	}
	if err != nil || isBack || k.gone.IsZero() || began.Before(k.gone) || k.need == 0 {
		return isBack
	}
	if k.need--; k.need == 0 {
		k.last = time.Now()
		close(k.back)
	}
	return true
}

func (r *standard) failOnce(ctx context.Context, l loss) (time.Duration, int64, error) {
	leader, err := bench.LeaderOf(ctx, r.nodes)
	if err != nil {
		return 0, 0, err
	}
	k := &losses{back: make(chan struct{}), need: l.need}
	stop, err := r.putAllTheWhile(ctx, k)
	if err != nil {
		return 0, 0, err
	}
	if err := sleep(ctx, settle); err != nil {
		return 0, 0, errors.Join(err, stop())
	}
	id, lost := r.nodes[leader].ID, time.Now()
	if err := r.signal(ctx, id, l.signal); err != nil {
		return 0, 0, errors.Join(err, stop())
	}
	k.mu.Lock()
	k.gone = time.Now()
	k.mu.Unlock()
	select {
	case <-k.back:
	case <-time.After(failoverLimit):
		err = errors.New("puts do not succeed")
	case <-ctx.Done():
		err = ctx.Err()
	}
	err = errors.Join(err, sleep(ctx, settle), stop(), l.back(ctx, id))
	return k.last.Sub(lost), k.errors, err
}

// putAllTheWhile puts until stop is called.
func (r *standard) putAllTheWhile(ctx context.Context, k *losses) (stop func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	var clients []*client.Client
	stop = func() error {
		cancel()
		wg.Wait()
		var errs []error
		for _, c := range clients {
			errs = append(errs, c.Close())
		}
		return errors.Join(errs...)
	}
	for w := range failoverLoad {
		cfg := r.agents[w%len(r.agents)]
		cfg.Addrs = r.Addresses()
		c, err := client.Dial(ctx, cfg)
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		clients = append(clients, c)
		wg.Go(func() {
			value, back := bench.Value(valueSize), false
			for ctx.Err() == nil {
				began := time.Now()
				_, err := c.Put(ctx, bench.Path(0), value, client.PutOptions{})
				if ctx.Err() == nil {
					back = k.put(began, err, back)
				}
			}
		})
	}
	return stop, nil
}

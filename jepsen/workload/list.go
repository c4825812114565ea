package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	listPaths = 25
	listAge   = 10 * time.Second
)

// Listing is a workload that puts and deletes the secrets under a prefix, and lists them.
type Listing struct {
	Session *Session
	Cluster *arena.Cluster
	Pause   time.Duration

	padding string // of its values
	values  atomic.Uint64
}

// Run works until ctx ends.
func (w *Listing) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		w.step(ctx, w.Session, worker, r)
	}
}

// prefix is the directory that is in use now.
func (w *Listing) prefix() string { return fmt.Sprintf("list/%d/", w.Session.recorder.Now()/listAge) }

func (w *Listing) step(ctx context.Context, s *Session, worker int, r *rand.Rand) {
	prefix := w.prefix()
	o := history.Op{Workload: "list", Worker: worker, Path: fmt.Sprintf("%s%d", prefix, r.IntN(listPaths))}
	switch n := r.IntN(10); {
	case n < 4:
		o.Kind, o.Value = history.Put, fmt.Sprintf("l%d%s", w.values.Add(1), w.padding)
	case n < 6:
		o.Kind = history.Delete
	default:
		o.Kind, o.Path = history.List, prefix
	}
	s.Do(ctx, r, pick(r, w.Cluster.Members()), o)
	rest(ctx, r, w.Pause)
}

// Last lists every directory once more, through every node.
func (w *Listing) Last(ctx context.Context, r *rand.Rand) {
	for age := range w.Session.recorder.Now()/listAge + 1 {
		for _, n := range w.Cluster.Members() {
			w.Session.insist(ctx, r, n, history.Op{
				Workload: "list", Worker: history.LastWorker, Kind: history.List, Path: fmt.Sprintf("list/%d/", age),
			})
		}
	}
}

package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	copyAgent = "/agent/copies/bot" // in a tenant of its own, since the copies fill a quota
	copyScope = "spiffe://" + arena.TrustDomain + copyAgent + "/*"
	copyPause = 40 * time.Millisecond
	// copiesReread is how many of the newest destinations are read again at the end.
	copiesReread = 40
)

// copier is a workload in which an operator copies one secret while its agent changes it. The agent then reads the copy.
type copier struct {
	agent, operator *Session
	values          atomic.Uint64
	destinations    atomic.Uint64
}

func (w *copier) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		node := pick(r, w.agent.cluster.Members())
		o := history.Op{Workload: "copy", Worker: worker, Path: "copy/source", Scope: copyScope}
		switch n := r.IntN(20); {
		case n < 10:
			o.Kind, o.Value = history.Put, fmt.Sprintf("c%d", w.values.Add(1))
			w.agent.Do(ctx, r, node, o)
		case n < 12:
			o.Kind = []string{history.Delete, history.Undelete}[n-10]
			w.agent.Do(ctx, r, node, o)
		default:
			o.Kind, o.Source, o.Path = history.Copy, o.Path, copyPath(w.destinations.Add(uint64(min(n-12, 1)))) // some share one
			w.operator.Do(ctx, r, node, o)
			o.Kind, o.Source = history.Get, ""
			w.agent.Do(ctx, r, pick(r, w.agent.cluster.Members()), o)
		}
		rest(ctx, r, copyPause)
	}
}

func copyPath(n uint64) string { return fmt.Sprintf("copy/%d", n) }

// Last copies a secret that nobody changes, and reads the newest copies.
func (w *copier) Last(ctx context.Context, r *rand.Rand) {
	o := history.Op{Workload: "copy", Worker: history.LastWorker, Kind: history.Put, Path: "copy/last-source", Scope: copyScope, Value: "last"}
	w.agent.insist(ctx, r, nil, o)
	o.Kind, o.Source, o.Path, o.Value = history.Copy, o.Path, "copy/last", ""
	w.operator.insist(ctx, r, nil, o)
	newest := w.destinations.Load()
	for i := range min(newest, copiesReread) {
		o.Kind, o.Source, o.Path = history.Get, "", copyPath(newest-i)
		w.agent.insist(ctx, r, pick(r, w.agent.cluster.Members()), o)
	}
}

func copySecret(ctx context.Context, c *client.Client, o *history.Op) error {
	resp, err := c.Copy(ctx, o.Source, client.CopyOptions{Scope: o.Scope, ToPath: o.Path})
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == codes.Unimplemented { // a node that is not upgraded yet
		return errNoClient
	}
	return written(o, resp, err)
}

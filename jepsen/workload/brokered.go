package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	brokeredAgent = "/agent/acme/brokered/main"
	brokeredScope = "spiffe://" + arena.TrustDomain + "/agent/acme/brokered/*"
	brokeredPath  = "brokered/key"
	usePause      = 100 * time.Millisecond
)

// brokered is a workload in which an agent sends requests through a broker, while a provisioner replaces the key.
type brokered struct {
	agent, provisioner *Session
	path               string
	sidecar            *sidecar
	values             *atomic.Uint64
}

func (l *Load) addBroker(ctx context.Context, agent, broker, provisioner *Session) (err error) {
	w := &brokered{agent: agent, provisioner: provisioner, path: brokeredPath, values: new(atomic.Uint64)}
	if first := w.put(ctx, rand.New(rand.NewPCG(l.Seed, 97)), nil, len(l.workers)); first.Outcome != history.OK {
		return fmt.Errorf("put a brokered key: %s", first.Reason)
	}
	if w.sidecar, err = openSidecar(ctx, agent, broker); err != nil {
		return err
	}
	l.employ(w.sidecar, 1)
	l.employ(w, 2)
	return nil
}

func (w *brokered) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		node := pick(r, w.agent.cluster.Members())
		if r.IntN(4) == 0 {
			w.put(ctx, r, node, worker)
		} else {
			w.use(ctx, r, node, worker)
		}
		rest(ctx, r, usePause)
	}
}

func (w *brokered) put(ctx context.Context, r *rand.Rand, node *arena.Node, worker int) history.Op {
	o := history.Op{
		Workload: "broker", Worker: worker, Kind: history.Put, Path: w.path, Scope: brokeredScope,
		Value: fmt.Sprintf("brokered-key-%08d", w.values.Add(1)),
	}
	return w.provisioner.doWith(ctx, r, node, o, func(ctx context.Context, c *client.Client, o *history.Op) error {
		binding := &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: serviceHost, Place: hexrv1.Place_BEARER}}}
		resp, err := c.Put(ctx, o.Path, []byte(o.Value), client.PutOptions{Scope: o.Scope, Binding: binding})
		return written(o, resp, err)
	})
}

func (w *brokered) use(ctx context.Context, r *rand.Rand, node *arena.Node, worker int) history.Op {
	o := history.Op{Workload: "broker", Worker: worker, Kind: history.Use, Path: w.path, Must: history.OK}
	if node != nil {
		o.Node = node.ID
	}
	return w.agent.record(ctx, r, o, w.sidecar.send)
}

// Last uses the key once more.
func (w *brokered) Last(ctx context.Context, r *rand.Rand) {
	untilOK(ctx, r, func() history.Op { return w.use(ctx, r, nil, history.LastWorker) })
}

package workload

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	// A client gives up on a node that hangs after two seconds. The delayed first try arrives between leastLate and
	// mostLate after it was sent.
	leastLate = 3 * time.Second
	mostLate  = 5 * time.Second
	lateAge   = 4 // rounds that use the same secret

	parcelsMost = 256
)

// Late makes changes whose first try is delayed on its way to a node. Another node answers the client's second try,
// other calls change the secret, and then the first try arrives. The Register checker checks these operations.
type Late struct {
	Session *Session
	Cluster *arena.Cluster
	Pause   time.Duration

	values atomic.Uint64
}

// Run works until ctx ends.
func (w *Late) Run(ctx context.Context, worker int, r *rand.Rand) {
	for round := 0; ctx.Err() == nil; round++ {
		w.round(ctx, r, history.Op{Workload: "register", Worker: worker, Path: fmt.Sprintf("late/%d/%d", worker, round/lateAge)})
		rest(ctx, r, w.Pause)
	}
}

func (w *Late) round(ctx context.Context, r *rand.Rand, o history.Op) {
	way, err := openDetour(ctx, w.Cluster.Addresses())
	if err != nil {
		return
	}
	defer way.close()
	c, err := client.Dial(ctx, client.Config{ // the detour twice, so that the client takes it for two nodes
		Addrs: []string{way.address(), way.address()}, OnlyAddrs: true, Socket: w.Session.identity.Socket, AttemptTimeout: attemptLimit, Timeout: callLimit, Retries: 40,
	})
	if err != nil {
		return
	}
	defer func() { _ = c.Close() }()
	read := o
	read.Kind = history.Get
	w.Session.through(ctx, r, c, read) // opens the connection that the changes will use
	w.Session.through(ctx, r, c, w.change(r, o, history.Undelete))
	late := leastLate + time.Duration(r.Int64N(int64(mostLate-leastLate)))
	way.late.Store(int64(late))
	arrived := time.After(late + leastLate/10)
	w.Session.through(ctx, r, c, w.change(r, o, ""))
	for range 2 {
		w.Session.Do(ctx, r, nil, w.change(r, o, ""))
	}
	select {
	case <-arrived:
		w.Session.Do(ctx, r, nil, read)
	case <-ctx.Done():
	}
}

// change returns o as a change of that kind, or of a random kind if it is empty.
func (w *Late) change(r *rand.Rand, o history.Op, kind string) history.Op {
	if o.Kind = kind; kind == "" {
		o.Kind = []string{history.Put, history.Put, history.Delete, history.Undelete}[r.IntN(4)]
	}
	if o.Kind == history.Put {
		o.Value = fmt.Sprintf("late%d", w.values.Add(1))
		if r.IntN(2) == 0 {
			o.Expected = new(uint64) // the secret must not exist
		}
	}
	return o
}

// detour is a TCP proxy that forwards each new connection to the next node. Once late is set, it delays by that much
// what clients send over the connections that were already open.
type detour struct {
	listener net.Listener
	late     atomic.Int64
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

func openDetour(ctx context.Context, nodes []string) (*detour, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	d := &detour{listener: l}
	ctx, d.cancel = context.WithCancel(ctx)
	d.running.Go(func() {
		for i := 0; ; i++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			d.running.Go(func() { d.carry(ctx, conn, nodes[i%len(nodes)]) })
		}
	})
	return d, nil
}

func (d *detour) address() string { return d.listener.Addr().String() }

func (d *detour) close() {
	d.cancel()
	_ = d.listener.Close()
	d.running.Wait()
}

// parcel is one read from a client, and when to deliver it.
type parcel struct {
	data []byte
	due  time.Time
}

// carry forwards one connection until the client closes it. The connection to the node stays open until all parcels are
// delivered.
func (d *detour) carry(ctx context.Context, from net.Conn, node string) {
	defer func() { _ = from.Close() }()
	to, err := (&net.Dialer{}).DialContext(ctx, "tcp", node)
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { _ = from.Close() })()
	d.running.Go(func() {
		_, _ = io.Copy(from, to)
		_ = from.Close()
	})
	parcels := make(chan parcel, parcelsMost)
	defer close(parcels)
	d.running.Go(func() { deliver(ctx, to, parcels) })
	before := d.late.Load() == 0
	for {
		p := parcel{data: make([]byte, 16<<10)}
		n, err := from.Read(p.data)
		if err != nil {
			return
		}
		if before {
			p.due = time.Now().Add(time.Duration(d.late.Load()))
		}
		p.data = p.data[:n]
		parcels <- p
	}
}

func deliver(ctx context.Context, to net.Conn, parcels <-chan parcel) {
	defer func() { _ = to.Close() }()
	for p := range parcels {
		select {
		case <-time.After(time.Until(p.due)):
			_, _ = to.Write(p.data) // fails harmlessly if the node has ended
		case <-ctx.Done():
		}
	}
}

package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	lightPause     = 400 * time.Millisecond
	newClientPause = 2 * time.Second
	// largeValue does not fit into one Ethernet packet.
	largeValue = 2000
	// dialTries bounds the search for a client that starts at a certain node.
	dialTries = 200
)

// PrepareLight is Prepare for a light load that shows what applications see. The cluster keeps its default settings. All
// clients have default settings too, and know all addresses. One client of the register workload and one of the list workload
// start at each node. Besides, a new client makes one list every two seconds, as a command does.
func (l *Load) PrepareLight(ctx context.Context) error {
	registers, err := l.spread(ctx, "/agent/acme/register/main")
	if err != nil {
		return err
	}
	lists, err := l.spread(ctx, "/agent/acme/lister/main")
	if err != nil {
		return err
	}
	listing := &Listing{Session: lists.direct, Cluster: l.Cluster, Pause: lightPause, padding: strings.Repeat(".", largeValue)}
	registers.stepper, lists.stepper = &Register{Session: registers.direct, Cluster: l.Cluster, Pause: lightPause}, listing
	l.employ(registers, len(registers.sessions))
	l.employ(lists, len(lists.sessions))
	l.employ(newClients{listing}, 1)
	return nil
}

// stepper is a workload that can make its calls through any session.
type stepper interface {
	last
	step(ctx context.Context, s *Session, worker int, r *rand.Rand)
}

// spread is a workload whose workers each have their own client.
type spread struct {
	stepper
	sessions []*Session // one for each worker
	direct   *Session   // for the final reads, which must reach certain nodes
}

func (w *spread) Run(ctx context.Context, worker int, r *rand.Rand) {
	for ctx.Err() == nil {
		w.step(ctx, w.sessions[worker%len(w.sessions)], worker, r)
	}
}

// spread opens an identity's sessions, of which one starts at each node.
func (l *Load) spread(ctx context.Context, path string) (*spread, error) {
	direct, err := Open(ctx, l.Cluster, l.Recorder, path)
	if err != nil {
		return nil, err
	}
	l.sessions = append(l.sessions, direct)
	w := &spread{direct: direct}
	for _, n := range l.Cluster.Members() {
		s := newSession(l.Cluster, l.Recorder, path, direct.identity)
		if s.only, err = s.startingAt(ctx, n); err != nil {
			return nil, err
		}
		l.sessions, w.sessions = append(l.sessions, s), append(w.sessions, s)
	}
	return w, nil
}

// startingAt dials until it gets a client that calls n first. Clients choose their first node at random.
func (s *Session) startingAt(ctx context.Context, n *arena.Node) (*client.Client, error) {
	for range dialTries {
		c, err := s.dialDefault(ctx)
		if err != nil {
			return nil, err
		}
		who, err := c.WhoAmI(ctx)
		if err == nil && who.GetNode() == n.ID {
			return c, nil
		}
		if err := errors.Join(err, c.Close()); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("none of %d clients started at %s", dialTries, n.ID)
}

func (s *Session) dialDefault(ctx context.Context) (*client.Client, error) {
	return s.dial(ctx, client.Config{Addrs: s.cluster.Addresses()})
}

// newClients is a workload that makes each list with a new client, which has not learned to avoid a sick node.
type newClients struct{ listing *Listing }

func (w newClients) Run(ctx context.Context, _ int, r *rand.Rand) {
	for ctx.Err() == nil {
		o := history.Op{Workload: "list", Worker: history.NewClientWorker, Kind: history.List, Path: w.listing.prefix()}
		w.listing.Session.record(ctx, r, o, w.call)
		rest(ctx, r, newClientPause)
	}
}

func (w newClients) call(ctx context.Context, o *history.Op) error {
	c, err := w.listing.Session.dialDefault(ctx)
	if err != nil {
		return errNoClient
	}
	defer func() { _ = c.Close() }()
	return call(ctx, c, o)
}

package workload

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	attemptLimit = 4 * time.Second
	callLimit    = 12 * time.Second
	once         = -1 // as Config.Retries: no retry
)

// Session holds the clients of one identity: one for each node, which never retries, and one for all nodes, which does.
// It is safe for concurrent use.
type Session struct {
	Caller string // SPIFFE ID

	cluster  *arena.Cluster
	recorder *history.Recorder
	identity client.Config
	only     *client.Client // makes all calls, whichever node they name; nil: none

	mu    sync.Mutex
	nodes map[string]*client.Client
	all   *client.Client
	known []string // the addresses that the client all was made with
}

// Open makes a session for an identity (see dev.ParseID).
func Open(ctx context.Context, c *arena.Cluster, r *history.Recorder, path string) (*Session, error) {
	socket, err := c.Identity(ctx, path)
	if err != nil {
		return nil, err
	}
	return newSession(c, r, path, client.Config{Socket: socket}), nil
}

func newSession(c *arena.Cluster, r *history.Recorder, path string, identity client.Config) *Session {
	return &Session{
		Caller: "spiffe://" + arena.TrustDomain + path, cluster: c, recorder: r, identity: identity, nodes: map[string]*client.Client{},
	}
}

// dial adds the session's identity to cfg.
func (s *Session) dial(ctx context.Context, cfg client.Config) (*client.Client, error) {
	cfg.Socket, cfg.TokenFile, cfg.BundleFile = s.identity.Socket, s.identity.TokenFile, s.identity.BundleFile
	return client.Dial(ctx, cfg)
}

// Close ends all connections.
func (s *Session) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, c := range s.nodes {
		errs = append(errs, c.Close())
	}
	if s.only != nil {
		errs = append(errs, s.only.Close())
	}
	if s.all != nil {
		errs = append(errs, s.all.Close())
	}
	return errors.Join(errs...)
}

// one returns the client that calls only node n.
func (s *Session) one(ctx context.Context, n *arena.Node) (*client.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.nodes[n.ID]; c != nil {
		return c, nil
	}
	c, err := s.dial(ctx, client.Config{
		Addrs: []string{n.Address}, OnlyAddrs: true, AttemptTimeout: attemptLimit, Timeout: attemptLimit, Retries: once,
	})
	if err == nil {
		s.nodes[n.ID] = c
	}
	return c, err
}

// any returns the client of all members. When the members change it makes a new one. The old one may still be in use,
// so it stays open until Close.
func (s *Session) any(ctx context.Context) (*client.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	members := s.cluster.Addresses()
	if s.all != nil && slices.Equal(s.known, members) {
		return s.all, nil
	}
	c, err := s.dial(ctx, client.Config{
		Addrs: members, AttemptTimeout: attemptLimit, Timeout: callLimit, Retries: 40,
	})
	if err != nil {
		return nil, err
	}
	if s.all != nil {
		s.nodes[fmt.Sprintf("before %d", len(s.nodes))] = s.all
	}
	s.all, s.known = c, members
	return c, nil
}

// pick returns a random node to ask, or nil for any node with retries.
func pick(r *rand.Rand, members []*arena.Node) *arena.Node {
	if len(members) == 0 || r.Float64() < retried {
		return nil
	}
	return members[r.IntN(len(members))]
}

// Do makes the call that o describes, and records it with its result. It asks node, or any node if that is nil.
func (s *Session) Do(ctx context.Context, r *rand.Rand, node *arena.Node, o history.Op) history.Op {
	return s.doWith(ctx, r, node, o, call)
}

// action performs an operation, and fills in its answer.
type action func(context.Context, *client.Client, *history.Op) error

// doWith is Do for an operation that needs its own action.
func (s *Session) doWith(ctx context.Context, r *rand.Rand, node *arena.Node, o history.Op, act action) history.Op {
	if node != nil && s.only == nil {
		o.Node = node.ID
	}
	c, err := s.clientFor(ctx, node)
	return s.record(ctx, r, o, func(ctx context.Context, o *history.Op) error {
		if err != nil {
			return errNoClient
		}
		return act(ctx, c, o)
	})
}

// clientFor returns the client of node, or that of all members if node is nil.
func (s *Session) clientFor(ctx context.Context, node *arena.Node) (*client.Client, error) {
	if s.only != nil {
		return s.only, nil
	}
	if node == nil {
		return s.any(ctx)
	}
	return s.one(ctx, node)
}

// through is Do with a given client. If c is nil, it records the operation as refused.
func (s *Session) through(ctx context.Context, r *rand.Rand, c *client.Client, o history.Op) {
	s.record(ctx, r, o, func(ctx context.Context, o *history.Op) error {
		if c == nil {
			return errNoClient
		}
		return call(ctx, c, o)
	})
}

// record runs do with a new trace id, and records the operation with its result.
func (s *Session) record(ctx context.Context, r *rand.Rand, o history.Op, do func(context.Context, *history.Op) error) history.Op {
	o.Caller, o.Trace = s.Caller, trace(r)
	o.Start = s.recorder.Now()
	err := do(traced(ctx, o.Trace), &o)
	o.End = s.recorder.Now()
	o.Outcome, o.Reason = judge(err)
	s.recorder.Add(o)
	if o.Reason == "BLOCKED" { // a restore or a recovery blocks all callers for some seconds
		rest(ctx, r, patience)
	}
	return o
}

const (
	insistence = 5           // tries of a final read, since even a healthy node may be slow
	patience   = time.Second // pause between those tries; a client may wait this long before it dials a node again
)

// insist repeats Do until the call is decided, up to insistence times. Each try is recorded as an operation of its own.
func (s *Session) insist(ctx context.Context, r *rand.Rand, node *arena.Node, o history.Op) {
	for try := range insistence {
		if try > 0 {
			rest(ctx, r, patience)
		}
		if done := s.Do(ctx, r, node, o); done.Decided() {
			return
		}
	}
}

// untilOK repeats an operation until it succeeds or ctx ends.
func untilOK(ctx context.Context, r *rand.Rand, try func() history.Op) {
	for try().Outcome != history.OK && ctx.Err() == nil {
		rest(ctx, r, patience)
	}
}

// traced makes the audit rows of the calls under ctx carry a trace id.
func traced(ctx context.Context, id string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "traceparent", "00-"+id+"-00f067aa0ba902b7-01")
}

func trace(r *rand.Rand) string {
	var id [16]byte
	for i := range id {
		id[i] = byte(r.Uint32())
	}
	id[0] |= 1 // a trace id of all zeros is invalid
	return hex.EncodeToString(id[:])
}

func call(ctx context.Context, c *client.Client, o *history.Op) error {
	switch o.Kind {
	case history.Get:
		got, err := c.Get(ctx, o.Path, client.At{Scope: o.Scope, Version: o.Asked})
		if err == nil {
			o.Got, o.Version, o.GotScope = got.Text(), got.Version, got.Scope
		}
		return err
	case history.Put:
		resp, err := c.Put(ctx, o.Path, []byte(o.Value), client.PutOptions{Scope: o.Scope, Expected: o.Expected, Metadata: o.Labels})
		return written(o, resp, err)
	case history.Copy:
		return copySecret(ctx, c, o)
	case history.Delete:
		resp, err := c.Delete(ctx, o.Path, o.Scope)
		return written(o, resp, err)
	case history.Undelete:
		resp, err := c.Undelete(ctx, o.Path, o.Scope)
		return written(o, resp, err)
	case history.List:
		return list(ctx, c, o)
	case history.Versions:
		return versions(ctx, c, o)
	}
	return fmt.Errorf("%w: %s", errNoClient, o.Kind)
}

func written[R interface {
	GetVersion() uint64
	GetScope() string
	GetReplayed() bool
}](o *history.Op, resp R, err error) error {
	if err == nil {
		o.Version, o.GotScope, o.Replayed = resp.GetVersion(), resp.GetScope(), resp.GetReplayed()
	}
	return err
}

func list(ctx context.Context, c *client.Client, o *history.Op) error {
	for s, err := range c.List(ctx, client.ListOptions{Prefix: o.Path, Scope: o.Scope, PageSize: 1000}) {
		if err != nil {
			o.Items = nil
			return err
		}
		o.Items = append(o.Items, history.Item{Path: s.GetPath(), Scope: s.GetScope(), Version: s.GetVersion(), Current: true})
	}
	return nil
}

func versions(ctx context.Context, c *client.Client, o *history.Op) error {
	var resp *hexrv1.VersionsResponse
	resp, err := c.Versions(ctx, o.Path, o.Scope)
	if err != nil {
		return err
	}
	o.GotScope = resp.GetScope()
	for _, v := range resp.GetVersions() {
		o.Items = append(o.Items, history.Item{
			Version: v.GetVersion(), Current: v.GetCurrent(), Hidden: v.GetDeleted() || v.GetDestroyed(),
		})
	}
	return nil
}

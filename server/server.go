package server

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/internal/overload"
	"github.com/hexrdev/hexrd/internal/tasks"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

const (
	handOverTimeout = 3 * time.Second
	shedTimeout     = 23 * time.Second
)

var errLeft = errors.New("this node has left its cluster")

// Server is a running node. The fields are in the order in which open fills them.
type Server struct {
	cfg      Config
	log      *slog.Logger
	registry *prometheus.Registry
	tasks    *tasks.Group
	cpu      *overload.Probe
	gate     *overload.Gate
	process  string // random: it tells this node from a running copy of it

	start         *startWatch
	identity      *nodeIdentity
	lastMove      membership.LastMove
	peers         *cluster.Peers
	auditKey      ed25519.PrivateKey
	nodeKey       keyring.NodeKeyFile
	keys          *keyring.Keys
	members       *membership.Members
	locator       membership.Locator
	listener      *cluster.Listener
	vitals        *vitals.Own
	node          *node.Node
	membership    membership.Config
	memberService membership.Service
	changes       membership.Changes
	keyring       keyring.Config
	status        *status
	unsealing     *keyring.Unsealing
	front         *front
	admin         *admin

	closeOnce sync.Once
	closeErr  error
}

// Open starts a node, and returns once it serves as a member of a cluster. With an
// empty data directory it waits for one until ctx ends, and answers health and
// status meanwhile: see awaitCluster. ctx bounds Open alone.
func Open(ctx context.Context, c Config) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: c, log: c.logger(), registry: prometheus.NewRegistry(), tasks: tasks.New(c.logger(), func() {}),
		cpu: overload.NewProbe(), process: rand.Text(),
	}
	s.gate = overload.NewGate(s.cpu.ShortOfCPU)
	if err := s.open(ctx); err != nil {
		return nil, errors.Join(err, s.Close(ctx))
	}
	return s, nil
}

// NodeID is the node's, from its SVID.
func (s *Server) NodeID() string { return s.identity.nodeID }

// Addr is where the node listens.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Wait returns nil when ctx ends or the node has left the cluster, and an error if the node
// ended by itself. The caller closes the server in all cases.
func (s *Server) Wait(ctx context.Context) error {
	select {
	case <-s.tasks.Failed():
	case <-ctx.Done():
	}
	if err := s.tasks.Err(); !errors.Is(err, errLeft) {
		return err
	}
	return nil
}

// Leave removes this node from the cluster for good, unless the cluster would stop without it.
// Wait returns then.
func (s *Server) Leave(ctx context.Context) error {
	if err := s.changes.Leave(ctx); err != nil {
		return err
	}
	s.log.Info("this node has permanently left its cluster; exiting")
	s.tasks.Fail(errLeft)
	return nil
}

// Close ends the node in good order: leadership and clients move on, what is being
// answered is answered, raft and the store stop. ctx bounds the polite part.
func (s *Server) Close(ctx context.Context) error {
	s.closeOnce.Do(func() { s.closeErr = s.close(ctx) })
	return s.closeErr
}

func (s *Server) close(ctx context.Context) error {
	var errs []error
	if s.leavesOthers() {
		s.stepAside(ctx)
	}
	if s.admin != nil {
		s.admin.close(ctx)
	}
	s.tasks.Stop()
	if s.front != nil {
		s.front.stop(ctx)
	}
	s.tasks.Wait()
	if s.node != nil {
		errs = append(errs, s.node.Close())
	}
	if s.peers != nil {
		errs = append(errs, s.peers.Close())
	}
	if s.listener != nil {
		errs = append(errs, s.listener.Close())
	}
	if s.identity != nil {
		errs = append(errs, s.identity.source.Close())
	}
	return errors.Join(errs...)
}

// leavesOthers reports whether this node works, and has other members that can take over.
func (s *Server) leavesOthers() bool {
	return s.status != nil && s.node.Err() == nil && len(s.node.Store().State().Configuration.GetServers()) > 1
}

// stepAside moves leadership and then a fleet's clients to the other nodes, while this one still serves.
func (s *Server) stepAside(ctx context.Context) {
	serves, _ := s.status.Healthy()
	s.handOver(ctx)
	if !serves || s.front == nil {
		return
	}
	follows := !s.node.Leads()
	s.front.api.AnnounceStop()
	s.listener.Shed(ctx, shedTimeout)
	if follows { // it may have been elected since
		s.handOver(ctx)
	}
}

// handOver moves leadership on before anything stops, so that the cluster does
// not wait for an election.
func (s *Server) handOver(ctx context.Context) {
	if !s.node.Leads() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, handOverTimeout)
	defer cancel()
	if err := s.node.Transfer(ctx, ""); err != nil {
		s.log.Warn("could not transfer leadership before stopping; the other nodes will elect a leader after a timeout", "error", err)
	}
}

package server

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/datadir"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

var errHalfRestored = errors.New("it contains a partially restored backup: recover a surviving node, or run `hexrd restore` again")

// CompareSurvivors says where the logs of stopped nodes end, and which one is the most advanced.
func CompareSurvivors(dirs []string) (ends []node.LogEnd, best int, err error) {
	for i, dir := range dirs {
		if isHalfRestored(dir) {
			return nil, 0, fmt.Errorf("%s: %w", dir, errHalfRestored)
		}
		end, err := node.EndOfLog(dir)
		if err != nil {
			return nil, 0, fmt.Errorf("%s: %w", dir, err)
		}
		if ends = append(ends, end); ends[best].Before(end) {
			best = i
		}
	}
	return ends, best, nil
}

// Recovery makes a stopped node the only voter, where the quorum of its cluster is lost.
type Recovery struct {
	Holdings node.Holdings

	dir, addr string
	identity  *nodeIdentity
	peers     *cluster.Peers
	survivor  *node.Survivor
}

// OpenRecovery opens the directory of a stopped node, and changes nothing that the cluster would
// notice.
func OpenRecovery(ctx context.Context, c Config) (*Recovery, error) {
	r := &Recovery{dir: c.DataDir, addr: c.advertise()}
	if err := r.open(ctx, c); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Recovery) open(ctx context.Context, c Config) (err error) {
	if isHalfRestored(c.DataDir) {
		return fmt.Errorf("%s: %w", c.DataDir, errHalfRestored)
	}
	if err := datadir.CheckFormat(c.DataDir); err != nil {
		return err
	}
	isEmpty, err := hasNoCluster(c.DataDir)
	if err != nil {
		return fmt.Errorf("inspect data directory: %w", err)
	}
	noNode := fmt.Errorf("%s contains no cluster data: run this on a node that still has its disk, or set --data-dir", c.DataDir)
	if isEmpty {
		return noNode
	}
	if r.identity, err = openIdentity(ctx, c.Identity, c.logger()); err != nil {
		return err
	}
	own, err := keyring.OpenOwnKeys(ctx, keyring.NodeKeyFile{Dir: c.DataDir, Logger: c.logger()}, c.Unseal, r.NodeID())
	if err != nil {
		return err
	}
	keys, err := keyring.File{Dir: c.DataDir, Key: own.Node}.Open()
	if err != nil {
		return err
	}
	r.survivor, err = node.OpenSurvivor(node.Config{
		ID: r.NodeID(), Dir: c.DataDir, Address: c.advertise(), Keys: keys.Ring(), Logger: slog.New(slog.DiscardHandler),
		AuditKey: own.Audit.Public().(ed25519.PublicKey),
	})
	if errors.Is(err, node.ErrEmpty) {
		return noNode
	}
	if errors.Is(err, fsm.ErrUnknownFormat) {
		return err
	}
	if err != nil {
		return fmt.Errorf("open node (is it stopped?): %w", err)
	}
	if r.Holdings, err = r.survivor.Holdings(ctx); err != nil {
		return err
	}
	if !r.Holdings.IsMember {
		return errors.New("this node was removed from its cluster or had not finished joining, so the cluster cannot be recovered from it: " +
			"recover another node, or restore a backup")
	}
	epoch := cluster.Epoch{Cluster: keys.Ring().ClusterID(), Number: r.Holdings.Epoch.GetNumber()}
	copy(epoch.ID[:], r.Holdings.Epoch.GetId())
	r.peers = commandPeers(r.identity, epoch, own.Audit)
	return nil
}

// commandPeers lets a command call other nodes with a node's identity, epoch and audit key.
func commandPeers(identity *nodeIdentity, epoch cluster.Epoch, auditKey ed25519.PrivateKey) *cluster.Peers {
	return cluster.NewPeers(cluster.PeersConfig{TLS: identity, Introduction: cluster.Introduction{
		Epoch: func() cluster.Epoch { return epoch }, AuditKey: func() ed25519.PrivateKey { return auditKey },
	}})
}

// NodeID is the node's, from its SVID.
func (r *Recovery) NodeID() string { return r.identity.nodeID }

// AskLost calls the other members at their last addresses, and fails if one of them runs. The exception is a node that belongs to
// no cluster. It waits with an empty disk, so it counts as lost.
func (r *Recovery) AskLost(ctx context.Context) error {
	presented := cluster.AskAll(ctx, r.Holdings.Members, func(ctx context.Context, m node.LastHeard) (string, error) {
		return presentedID(ctx, m.GetAddress()), nil // first, as in refuseSurvivors
	})
	for i, a := range cluster.AskAll(ctx, r.Holdings.Members, func(ctx context.Context, m node.LastHeard) (*clusterpb.StatusResponse, error) {
		return r.peers.Status(ctx, m.GetId(), m.GetAddress())
	}) {
		id, addr := a.Member.GetId(), a.Member.GetAddress()
		switch {
		case errors.Is(a.Err, refusal.NoCluster):
		case errors.Is(a.Err, refusal.NewerEpoch):
			return fmt.Errorf("%s at %s has already been recovered or restored: if it has the data you need, join this node to it with an empty disk. "+
				"If this node has more, stop that cluster's nodes, move their directories away, and recover again", id, addr)
		case !errors.Is(a.Err, refusal.NotReached):
			return fmt.Errorf("%s is responding at %s, so it is not lost: start this node normally. If there is still no quorum, stop "+
				"all nodes and recover the most up-to-date one", id, addr)
		case presented[i].Value == fsm.NodeSPIFFEID(r.identity.td.Name(), id):
			return fmt.Errorf("%s is running at %s, so it is not lost, but it cannot connect to this node: check that both certificates are "+
				"valid, and that both trust bundles have the other's CA", id, addr)
		}
	}
	return nil
}

// presentedID returns the SPIFFE ID in a server's certificate, or "". It does not verify it: a node runs on with a
// certificate that has expired, or whose CA this node doesn't know.
func presentedID(ctx context.Context, addr string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	conn, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	id, _ := x509svid.IDFromCert(conn.(*tls.Conn).ConnectionState().PeerCertificates[0])
	return id.String()
}

// Recover writes the beginning of a new, closed epoch into the node's log. It asks the lost members first,
// since they may have come back while the operator made up their mind.
func (r *Recovery) Recover(ctx context.Context, reason string) error {
	if err := r.AskLost(ctx); err != nil {
		return err
	}
	move, err := membership.LoadLastMove(r.dir, r.addr)
	if err != nil {
		return err
	}
	if at := r.survivor.MovedAt(); move.Moves.Lack(at) { // a lost copy must not fence the survivor
		move.Moves = cluster.Moves{at}
	}
	if err := move.Save(r.dir); err != nil {
		return err
	}
	if err := r.survivor.Recover(r.Holdings, fsm.NodeSPIFFEID(r.identity.td.Name(), r.NodeID()), &fsmpb.Recover{Reason: reason, Closed: true}); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	return nil
}

// Close closes the files.
func (r *Recovery) Close() error {
	var errs []error
	if r.peers != nil {
		errs = append(errs, r.peers.Close())
	}
	if r.survivor != nil {
		errs = append(errs, r.survivor.Close())
	}
	if r.identity != nil {
		errs = append(errs, r.identity.source.Close())
	}
	return errors.Join(errs...)
}

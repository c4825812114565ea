package keyring

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/store"
)

// Config is for the jobs that keep this node's keys in step with the log: Rotation, Rewrap, Reseal and Unsealing.
type Config struct {
	NodeID   string
	Keys     *Keys
	AuditKey ed25519.PrivateKey
	Store    *store.Store
	Replica  Replica
	Peers    Peers
	// Record puts an access through the log in this node's own name, and returns once it is
	// applied here. It returns refusal.Denied where the rules refuse it.
	Record func(context.Context, *fsmpb.Access) error
	Logger *slog.Logger
	Unseal []string // the node's `unseal` setting
}

// Replica is this node's part in raft (*node.Node).
type Replica interface {
	Leads() bool
	Servers() []*fsmpb.Server
	// LogKeys, SnapshotKeys and ResealVote are about the storage keys that the log, the
	// snapshots, and raft's term and vote are sealed with.
	LogKeys() (map[uint32]uint64, error)
	SnapshotKeys() ([]node.SnapshotKey, error)
	ResealVote() error
}

// Peers asks other nodes (*cluster.Peers).
type Peers interface {
	Key(ctx context.Context, id, addr, kind string, keyID uint32) ([]byte, error)
	KeyUse(ctx context.Context, id, addr string) ([]*clusterpb.StorageKeyUse, error)
	Sign(ctx context.Context, id, addr string, req *clusterpb.SignRequest) ([]byte, error)
}

// isMember reports whether this node is in raft's configuration, as voter or not.
func (c Config) isMember() bool {
	return slices.ContainsFunc(c.Replica.Servers(), func(s *fsmpb.Server) bool { return s.GetId() == c.NodeID })
}

// recordStep puts one step of a job through the log. It is no error if the rules refuse the step: the state has changed since, and
// the job's next look at it tells what to do.
func (c Config) recordStep(ctx context.Context, step *fsmpb.Access) error {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	if err := c.Record(ctx, step); err != nil && !errors.Is(err, refusal.Denied) {
		return fmt.Errorf("record %s: %w", fsm.OperationOf(step), err)
	}
	return nil
}

const (
	jobInterval = time.Second
	maxJobPause = 10 * time.Second
	// recordTimeout bounds one step of a job that needs the log or another node.
	recordTimeout = 10 * time.Second
	// warnAfter is how long a job may fail before it logs a warning. Short failures are normal while a node gets a key or leaves.
	warnAfter = 5 * time.Second
)

// repeat runs a job every second until ctx ends, and at once when the channel that changed
// returns is closed. While the job fails it waits longer each time, and says so once.
func (c Config) repeat(ctx context.Context, failure string, changed func() <-chan struct{}, job func(context.Context) error) {
	pause := jobInterval
	var failing time.Time // since when
	warned := false
	for {
		var wake <-chan struct{}
		if changed != nil {
			wake = changed() // before the job: it misses no change
		}
		err := job(ctx)
		switch {
		case err == nil:
			pause, failing, warned = jobInterval, time.Time{}, false
		case ctx.Err() == nil:
			if failing.IsZero() {
				failing = time.Now()
			}
			if !warned && time.Since(failing) >= warnAfter {
				warned = true
				c.Logger.Warn(failure, "error", err)
			}
			pause = min(2*pause, maxJobPause)
		}
		select {
		case <-wake:
		case <-time.After(pause):
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return
		}
	}
}

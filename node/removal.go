package node

import (
	"context"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/store"
)

const (
	removalInterval = time.Second
	removedAfter    = 5 * time.Second
)

// removalWatch ends a node that was removed from its cluster.
type removalWatch struct {
	members     *members
	store       *store.Store
	joinedAfter uint64 // configurations up to here are about a disk that this one replaces
	auditKey    []byte
	fail        func(error)
}

// isMember reports whether this node is in the newest configuration that it knows to be committed.
func (w *removalWatch) isMember() bool {
	c := w.store.State().Configuration
	return c.GetIndex() > w.joinedAfter && slices.ContainsFunc(c.GetServers(), func(s *fsmpb.Server) bool { return s.GetId() == w.members.self })
}

// isRemoved reports whether this disk is out of the cluster for good. The configuration alone does not say so:
// the leader takes a node's old disk out of it after the new one has joined.
func (w *removalWatch) isRemoved() bool {
	return !w.isMember() && !w.store.State().HasDisk(w.members.self, w.auditKey)
}

// run ends the node when raft's latest configuration is without it and no leader calls for 5 s. The
// leader stops replicating to a removed node before it can say that the removal is committed. Had the
// removal failed, a leader would still call.
func (w *removalWatch) run(ctx context.Context) {
	tick := time.NewTicker(removalInterval)
	defer tick.Stop()
	var since time.Time
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if w.members.find(w.members.self) != nil || !w.isMember() || time.Since(w.members.raft.Load().LastContact()) < removalInterval {
			since = time.Time{}
			continue
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) > removedAfter {
			w.fail(ErrRemoved)
			return
		}
	}
}

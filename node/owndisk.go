package node

import (
	"slices"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/store"
)

// ownDisk says what the log has decided about this node's disk.
type ownDisk struct {
	id          string // of the node
	store       *store.Store
	joinedAfter uint64 // configurations up to here are about a disk that this one replaces
	auditKey    []byte
}

// isMember reports whether this node is in the newest configuration that it knows to be committed.
func (d ownDisk) isMember() bool {
	c := d.store.State().Configuration
	return c.GetIndex() > d.joinedAfter && slices.ContainsFunc(c.GetServers(), func(s *fsmpb.Server) bool { return s.GetId() == d.id })
}

// isRemoved reports whether this disk is out of the cluster for good. The configuration alone does not say so:
// the leader takes a node's old disk out of it after the new one has joined.
func (d ownDisk) isRemoved() bool {
	return !d.isMember() && !d.store.State().HasDisk(d.id, d.auditKey)
}

// Package node is one replica of the store. It collects accesses in batches, puts them through raft's log,
// applies them, and returns their results. It also elects leaders and keeps snapshots.
package node

import "errors"

var (
	// ErrEmpty: the raft log is empty, and this node has had entries or was never admitted. A node that has forgotten its
	// votes would vote for anyone, so it must not start.
	ErrEmpty = errors.New("the directory holds no node")
	// ErrRemoved: the node was removed from the cluster.
	ErrRemoved = errors.New("this node was removed from its cluster, or another disk has taken its place. If it is to come back, " + ComeBack)
	// ErrLeftBehind: the cluster was recovered from a lost quorum without this node.
	ErrLeftBehind = errors.New("the cluster was recovered without this node, and what only this node has is given up: " + ComeBack)
	// ErrForeign: the nodes at the addresses that this node knows belong to another cluster.
	ErrForeign = errors.New("this data directory is not of the cluster whose nodes answer at the addresses that it knows")
	// ErrGap: entries are missing between the newest snapshot and the log.
	ErrGap = errors.New("entries are missing between the newest snapshot and the raft log")
	// ErrSnapshot: a snapshot is damaged.
	ErrSnapshot = errors.New("a snapshot is damaged")
)

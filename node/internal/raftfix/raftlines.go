package raftfix

import (
	"log/slog"
	"slices"

	"github.com/hexrdev/hexrd/internal/quiet"
)

// raftLines passes on what raft logs, without its data. Raft warns of things that it handles itself, such as elections, and
// three times a second of a peer that is away. So all but its errors is for debugging, and package node logs the leader.
func raftLines(log *slog.Logger) quiet.Library {
	return quiet.Library{
		Log: log, Message: "raft", Info: slog.LevelDebug, Warn: slog.LevelDebug, Error: slog.LevelWarn, Events: slices.Concat(raftEvents, peerEvents),
		Names: []string{"peer", "server-id"}, Expected: peerEvents,
	}
}

// peerEvents are what raft says of a peer that joins, ends or restarts, again and again while it is away.
var peerEvents = []string{
	"failed to accept connection",
	"failed to appendEntries to",
	"failed to decode incoming command",
	"failed to get log", // the peer needs a snapshot; an entry that can't be read ends the node
	"failed to heartbeat to",
	"failed to make requestVote RPC",
	"peer has newer term, stopping replication",
}

// raftEvents are the other texts of raft that tell an operator something.
var raftEvents = []string{
	"Election timeout reached, restarting election",
	"Installed remote snapshot",
	"added peer, starting replication",
	"appendEntries rejected, sending older logs",
	"clearing log suffix",
	"compacting logs",
	"duplicate requestVote from",
	"election won",
	"entering candidate state",
	"entering follower state",
	"entering leader state",
	"failed to append to logs",
	"failed to commit logs",
	"failed to compact logs",
	"failed to contact",
	"failed to contact quorum of nodes, stepping down",
	"failed to copy snapshot",
	"failed to get previous log",
	"failed to install snapshot",
	"failed to persist vote",
	"failed to receive whole snapshot",
	"failed to restore snapshot",
	"failed to send snapshot to",
	"failed to take snapshot",
	"heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election",
	"heartbeat timeout reached, starting election",
	"installSnapshot rejected to",
	"installing snapshot on",
	"new leader elected, stepping down",
	"no known peers, aborting election",
	"not part of stable configuration, aborting election",
	"pre-vote campaign failed, waiting for election timeout",
	"previous log term mis-match",
	"rejecting pre-vote request since node is not in configuration",
	"rejecting pre-vote request since our last index is greater",
	"rejecting pre-vote request since we have a leader",
	"rejecting vote request since node is not in configuration",
	"rejecting vote request since our last index is greater",
	"rejecting vote request since we have a leader",
	"removed ourself, shutting down",
	"removed ourself, transitioning to follower",
	"removed peer, stopping replication",
	"restored from snapshot",
	"snapshot complete up to",
	"starting restore from snapshot",
	"starting snapshot up to",
	"updating configuration",
}

// Package raftfix starts hashicorp/raft with workarounds for its bugs, which DESIGN.md lists. It knows nothing about what
// the log contains.
//
// A node makes one [Streams], and calls [Start] for each run of raft.
package raftfix

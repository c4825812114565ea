package node

import (
	"crypto/rand"
	"errors"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/node/raftlog"
)

// BeginCluster writes the beginning of a new cluster into an empty directory: raft's
// configuration with this node as the only voter, and the cluster's first access.
// They are stored together, so a crash leaves all of it or nothing. Whoever opens
// the node then finds a log like any other. Of the Config it needs ID, Dir,
// Address, Keys and Now.
func BeginCluster(c Config, first *fsmpb.Access) (err error) {
	c = c.withDefaults()
	first.Node, first.Salt = c.ID, make([]byte, 16)
	rand.Read(first.Salt)
	entry, err := fsm.FirstEntry(c.Keys, c.Now().UnixNano(), first)
	if err != nil {
		return err
	}
	log, err := raftlog.Open(filepath.Join(c.Dir, raftDir), raftlog.Config{Keys: c.Keys})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if last, err := log.LastIndex(); err != nil || last > 0 {
		return errors.Join(errors.New("the data directory already contains a raft log"), err)
	}
	configuration := raft.Configuration{Servers: []raft.Server{{
		ID: raft.ServerID(c.ID), Address: raft.ServerAddress(c.Address), Suffrage: raft.Voter,
	}}}
	if err := log.StoreLogs([]*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration)},
		{Index: 2, Term: 1, Type: raft.LogCommand, Data: entry},
	}); err != nil {
		return err
	}
	// Raft does the same when it begins a cluster: the first leader's term is 2, and no other entry is
	// of term 1. A crash may lose the term, since this node is the only one that votes.
	return log.SetTerm(1)
}

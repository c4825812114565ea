package node

import (
	"errors"
	"iter"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/store"
)

// Import fills an empty directory with a converted cluster's state, as a snapshot in which this node is the only voter.
// OpenSurvivor opens it then. Of the Config it needs ID, Dir, Address and Keys.
func Import(c Config, parts iter.Seq2[fsm.Import, error]) (err error) {
	const term, configurationIndex, index = 1, 1, 2 // as in the log of BeginCluster
	c = c.withDefaults()
	st, err := store.Open(store.Config{Dir: filepath.Join(c.Dir, storeDir), Keys: c.Keys})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, st.Close()) }()
	servers := []*fsmpb.Server{{Id: c.ID, Address: c.Address, Voter: true}}
	if err := st.StoreConfiguration(configurationIndex, servers); err != nil {
		return err
	}
	for part, err := range parts {
		if err == nil {
			err = st.Import(index, term, part)
		}
		if err != nil {
			return err
		}
	}
	s, err := openSnapshots(filepath.Join(c.Dir, snapshotsDir), c)
	if err != nil {
		return err
	}
	snapshot, err := s.Create(raft.SnapshotVersionMax, index, term, fromServers(servers), configurationIndex, nil)
	if err != nil {
		return err
	}
	if err := snapshot.(*sink).fill(st); err != nil {
		return err
	}
	if err := snapshot.Close(); err != nil {
		return err
	}
	return makeLog(c.Dir, c.Keys, term)
}

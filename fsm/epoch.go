package fsm

import (
	"encoding/hex"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// A recovery loses the entries that only the lost nodes had, and a restore loses all that came after the backup. Raft indexes and
// audit row numbers are then used again, so they are meaningful only within their epoch.

// EpochName tells this epoch from the cluster's others. The first one has an empty name.
func (st *State) EpochName() string { return epochName(st.Epoch) }

func epochName(e *fsmpb.Epoch) string {
	if e == nil {
		return ""
	}
	return hex.EncodeToString(e.GetId()[:4])
}

// SharedRows is how many audit rows are surely the same in this epoch and in another one. It is 0 for an epoch that this
// history never had: the cluster was restored from a backup of before.
func (st *State) SharedRows(epoch string) uint64 {
	shared := st.Size
	for e := st.Epoch; epochName(e) != epoch; e = e.GetBefore() {
		if e == nil {
			return 0
		}
		shared = min(shared, e.GetSharedRows())
	}
	return shared
}

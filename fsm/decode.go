package fsm

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	// MaxAccesses bounds the accesses of one entry.
	MaxAccesses = 4096

	maxMarks = 256
)

// Decode reads the log entry that follows a state, and checks its accesses as the leader did. It refuses unknown formats and
// fields: the node must then stop, and never skip the entry.
func Decode(data []byte, st *State) (*fsmpb.Entry, error) {
	var e fsmpb.Entry
	if err := (proto.UnmarshalOptions{DiscardUnknown: st.Level >= maxLevel}).Unmarshal(data, &e); err != nil {
		return nil, fmt.Errorf("%w: entry does not decode", ErrCorrupt)
	}
	needed, known := uint32(0), true
	if st.Level < maxLevel {
		needed, known = levelOf(&e)
	} else if proto.Size(&e) != len(data) { // otherwise every field is known and allowed, and the walk is slow
		needed, known = levelOf(ReadEntry(data))
	}
	if e.GetFormat() != fsmpb.EntryFormat || !known {
		return nil, fmt.Errorf("entry: %w", ErrUnknownFormat)
	}
	if string(e.GetClusterId()) != string(st.ClusterID[:]) {
		return nil, fmt.Errorf("entry: %w", ErrWrongCluster)
	}
	if c := e.GetCheck(); c != nil && len(c.GetRoot()) != digestSize {
		return nil, fmt.Errorf("%w: check of an entry", ErrCorrupt)
	}
	if len(e.GetAccesses()) > MaxAccesses || len(e.GetMarks()) > maxMarks || e.GetTime() < 0 {
		return nil, fmt.Errorf("%w: entry out of bounds", ErrCorrupt)
	}
	for _, m := range e.GetMarks() {
		if !ValidNodeID(m.GetNode()) {
			return nil, fmt.Errorf("%w: mark of an entry", ErrCorrupt)
		}
	}
	trustDomain, level := st.TrustDomain, st.Level
	for _, a := range e.GetAccesses() {
		if b := a.GetBootstrap(); b != nil && trustDomain == "" {
			trustDomain, level = b.GetTrustDomain(), b.GetLevel()
		}
		if a.GetRecover().GetClosed() { // it enters the log below the level that it sets, since its node is the only member
			level = max(level, ClosedLevel)
		}
		if next := max(level, a.GetRaiseLevel().GetLevel()); next > maxLevel {
			return nil, fmt.Errorf("%w: the cluster is at feature level %d, and this hexrd supports up to %d; upgrade it", ErrUnknownFormat, next, maxLevel)
		}
		if err := validateAccess(a, trustDomain); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
	}
	if needed > level {
		return nil, fmt.Errorf("%w: an entry needs feature level %d, and the cluster is at %d", ErrCorrupt, needed, level)
	}
	return &e, nil
}

// ReadEntry decodes an entry without checking it, and returns an empty one if that fails. The entry need not be committed:
// its marks say what nodes had on their disks, which is true either way.
func ReadEntry(data []byte) *fsmpb.Entry {
	var e fsmpb.Entry
	if proto.Unmarshal(data, &e) != nil {
		return &fsmpb.Entry{}
	}
	return &e
}

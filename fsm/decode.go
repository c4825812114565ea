package fsm

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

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
	if err := proto.Unmarshal(data, &e); err != nil {
		return nil, fmt.Errorf("%w: entry does not decode", ErrCorrupt)
	}
	if e.GetFormat() != fsmpb.EntryFormat || hasUnknown(e.ProtoReflect()) {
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
	trustDomain := st.TrustDomain
	for _, a := range e.GetAccesses() {
		if b := a.GetBootstrap(); b != nil && trustDomain == "" {
			trustDomain = b.GetTrustDomain()
		}
		if err := validateAccess(a, trustDomain); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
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

// hasUnknown reports fields that this version does not know, at any depth.
func hasUnknown(m protoreflect.Message) bool {
	if len(m.GetUnknown()) > 0 {
		return true
	}
	found := false
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsMap() || f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				found = found || hasUnknown(v.List().Get(i).Message())
			}
		default:
			found = hasUnknown(v.Message())
		}
		return !found
	})
	return found
}

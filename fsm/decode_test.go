package fsm_test

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// TestMostLabels: a version has up to 16 labels.
func TestMostLabels(t *testing.T) {
	b := newCluster(t)
	a := b.Access(mainID, put("k", agentScope, "v"))
	a.GetPut().Labels = fullLabels()
	if err := b.State().Validate(a); err != nil {
		t.Errorf("16 labels: %v", err)
	}
	a.GetPut().Labels["one more"] = ""
	if err := b.State().Validate(a); !errors.Is(err, fsm.ErrInvalidAccess) {
		t.Errorf("17 labels: %v", err)
	}
}

// TestUnknownFields: a field that this version does not know is seen wherever it stands in
// an entry, or a node would decide otherwise than newer ones.
func TestUnknownFields(t *testing.T) {
	t.Run("newest level", func(t *testing.T) { testUnknownFields(t, fsm.MaxLevel()) })
	t.Run("lower level", func(t *testing.T) { testUnknownFields(t, fsm.MaxLevel()-1) })
}

func testUnknownFields(t *testing.T, level uint32) {
	unknown := protowire.AppendVarint(protowire.AppendTag(nil, 9999, protowire.VarintType), 1)
	b := newCluster(t)
	id := b.Keys.ClusterID()
	entry := &fsmpb.Entry{
		Format: 1, ClusterId: id[:], Check: &fsmpb.Check{Size: 1, Root: make([]byte, 32)}, Marks: []*fsmpb.Mark{{Node: "n1"}},
		Accesses: []*fsmpb.Access{
			b.Access(mainID, get("k", "", 0)), b.Access(mainID, put("k", agentScope, "v")), b.Access(mainID, del("k", agentScope)),
		},
	}
	decode := func(e *fsmpb.Entry) error {
		data, err := proto.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		st := *b.State()
		st.Level = level
		_, err = fsm.Decode(data, &st)
		return err
	}
	if err := decode(entry); err != nil {
		t.Fatal(err)
	}
	for name, message := range map[string]func(*fsmpb.Entry) proto.Message{
		"entry":  func(e *fsmpb.Entry) proto.Message { return e },
		"check":  func(e *fsmpb.Entry) proto.Message { return e.GetCheck() },
		"mark":   func(e *fsmpb.Entry) proto.Message { return e.GetMarks()[0] },
		"access": func(e *fsmpb.Entry) proto.Message { return e.GetAccesses()[2] },
		"get":    func(e *fsmpb.Entry) proto.Message { return e.GetAccesses()[0].GetGet() },
		"put":    func(e *fsmpb.Entry) proto.Message { return e.GetAccesses()[1].GetPut() },
	} {
		e := proto.Clone(entry).(*fsmpb.Entry)
		message(e).ProtoReflect().SetUnknown(unknown)
		if err := decode(e); !errors.Is(err, fsm.ErrUnknownFormat) {
			t.Errorf("%s: an unknown field is taken: %v", name, err)
		}
	}
}

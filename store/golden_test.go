package store

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/store/storepb"
)

// goldenRows are rows of the store as this format has them.
func goldenRows() map[string]proto.Message {
	id := []byte("0123456789abcdef")
	return map[string]proto.Message{
		"row_meta": &fsmpb.Meta{
			TrustDomain: td, Index: 9, Term: 2, Time: fsmtest.Start, Size: 3, Overdue: 2,
			Configuration: &fsmpb.Configuration{Index: 4, Servers: []*fsmpb.Server{{Id: "n1", Address: "a:1", Voter: true}}},
			Marks:         []*fsmpb.Mark{{Node: "n1", Index: 9}}, ValueKeyUses: []*fsmpb.KeyUses{{KeyId: 7, Versions: 3}},
		},
		"row_header": &storepb.Header{Format: 12, ClusterId: id, Range: [][]byte{id, id}},
		"row_head": &fsmpb.Head{
			Path: "a/b", Scope: agentScope, Version: 3, DeletedAt: 5, ByProvisioner: true, Current: 2, CurrentSince: 6,
			Generation: 4, Period: 90 * 24 * int64(time.Hour), DueAt: fsmtest.Start, Overdue: true,
			Rotation: &fsmpb.Rotation{Holder: mainID, Generation: 4, LeaseUntil: 9, Pending: 3, Base: 2, ByProvisioner: true},
			Versions: []*fsmpb.VersionMeta{
				{Version: 1, CreatedAt: 1, Size: 7, ExpiresAt: 8, Destroyed: true},
				{Version: 2, CreatedAt: 2, Size: 7, Labelled: true, ValueKey: 7},
				{Version: 3, CreatedAt: 3, Size: 7, ValueKey: 8, Pending: true},
			},
		},
		"row_value":  &fsmpb.Value{Sealed: id, Digest: id, RequestId: id},
		"row_labels": &fsmpb.Labels{Labels: map[string]string{"x": "y", "z": ""}},
		"row_page":   &fsmpb.Page{Paths: []string{"", "m"}, Children: []uint64{2, 1}, Last: 2},
		"row_log":    &fsmpb.ChangeLog{First: 3, Next: 9, Last: &fsmpb.Position{Index: 70, Number: 2}, Trimmed: &fsmpb.Position{Index: 50, Number: 1}},
		"row_change": &fsmpb.Change{
			Position: &fsmpb.Position{Index: 70, Number: 2}, Time: fsmtest.Start, Kind: fsmpb.Change_KIND_ROTATE, Path: "a/b", Scope: agentScope, Version: 3,
		},
		"row_expiry": &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_VERSION_END, Key: id, DeletedAt: 5},
		"row_members": &fsmpb.Members{Members: []*fsmpb.Member{
			{Id: "n1", Address: "a:1", AuditKey: id, Removed: true, TokenHash: id, JoinedRow: 3, RemovedRow: 4},
		}},
		"row_keys": &fsmpb.Keys{Keys: []*fsmpb.Key{{
			Kind: fsmpb.Key_KIND_STORAGE, Id: 7, State: fsmpb.Key_STATE_RETIRED, CreatedAt: 1, ActivatedAt: 2, RetiredAt: 3,
			Fingerprint: id, Holders: []string{"n1", "n2"}, UnusedBy: []string{"n1"},
		}}},
		"row_reseal":   &storepb.Reseal{KeyId: 7, Cursor: id, Clean: 6},
		"row_block":    &storepb.RowBlock{Rows: [][]byte{id, id}, Packed: id},
		"row_postings": &storepb.Postings{Keys: []uint64{5, 0, 1 << 62}, Rows: []uint64{4096, 2, 4097}},
		"row_remembered": &fsmpb.Remembered{
			Digest: id, Version: 3, Detail: "d", Result: &fsmpb.Result{Outcome: fsmpb.Outcome_OUTCOME_QUOTA},
		},
	}
}

// TestGoldenRows: whoever changes how a row is written makes these files anew, and counts
// storeFormat up.
func TestGoldenRows(t *testing.T) {
	for name, row := range goldenRows() {
		want, err := os.ReadFile(filepath.Join("testdata", name+".golden"))
		if err != nil {
			t.Fatal(err)
		}
		data, err := proto.MarshalOptions{Deterministic: true}.Marshal(row)
		if got := hex.EncodeToString(data); err != nil || got != strings.TrimSpace(string(want)) {
			t.Errorf("%s is written otherwise now: %s, %v", name, got, err)
		}
	}
}

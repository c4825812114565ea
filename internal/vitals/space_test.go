package vitals

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func TestDiskMarks(t *testing.T) {
	for _, c := range []struct {
		was  Space
		free uint64 // of 10,000
		want Space
	}{
		{spaceOK, 1000, spaceOK},
		{spaceOK, 999, spaceWarning},
		{spaceOK, 500, spaceWarning},
		{spaceOK, 499, spaceLow},
		{spaceOK, 300, spaceLow},
		{spaceOK, 299, spaceVeryLow},
		{spaceOK, 200, spaceVeryLow},
		{spaceOK, 199, spaceCritical},
		{spaceCritical, 249, spaceCritical}, // back half a point above the mark
		{spaceCritical, 250, spaceVeryLow},
		{spaceLow, 549, spaceLow},
		{spaceLow, 550, spaceWarning},
		{spaceCritical, 9000, spaceOK},
		{spaceWarning, 0, spaceCritical},
	} {
		if got := c.was.After(c.free, 10_000); got != c.want {
			t.Errorf("%v, then %d of 10000 free: %v, want %v", c.was, c.free, got, c.want)
		}
	}
	if got := spaceLow.After(0, 0); got != spaceLow {
		t.Errorf("a disk that can't be looked at: %v", got)
	}
	for free, want := range map[uint64]Space{10 << 30: spaceOK, 9 << 30: spaceWarning, 4 << 30: spaceLow, 1 << 30: spaceCritical} {
		if got := spaceOK.After(free, 4<<40); got != want {
			t.Errorf("%d GiB of 4 TiB are free: %v, want %v", free>>30, got, want)
		}
	}
}

// TestFullDiskAllowsWhatIsListed: an operation that nobody listed is refused as soon
// as disks are low, and so is everything that stores a value.
func TestFullDiskAllowsWhatIsListed(t *testing.T) {
	const unlisted = "unlisted"
	for _, op := range []protoreflect.Name{unlisted, "put", "rotate_stage", "key_rewrap"} {
		for state, want := range map[Space]bool{spaceOK: true, spaceWarning: true, spaceLow: false, spaceVeryLow: false, spaceCritical: false} {
			if got := state.allows(op); got != want {
				t.Errorf("operation %s while the disks are %s: allowed is %v", op, state, got)
			}
		}
	}
	if !spaceVeryLow.allows("backup_create") || !spaceVeryLow.allows("backup_stored") {
		t.Error("backups end before reads do")
	}
	if !spaceCritical.allows("destroy") || !spaceVeryLow.allows("get") || spaceCritical.allows("get") {
		t.Error("destroys pass on a full disk, gets until it is nearly full")
	}
	for _, op := range []protoreflect.Name{"audit_archived", "audit_witnessed", "audit_remove"} {
		if !spaceCritical.allows(op) {
			t.Errorf("%v is refused on a full disk: no audit row can be removed without it", op)
		}
	}
}

func TestEveryOperationHasADiskPolicy(t *testing.T) {
	for i := range opField.Fields().Len() {
		if op := opField.Fields().Get(i).Name(); allowedUntil[op] == spaceOK {
			t.Errorf("%s has no entry in allowedUntil", op)
		}
	}
}

// TestWrongClassFillsNoDisk: a caller that may not change settings does not get the room that is kept for those who may.
func TestWrongClassFillsNoDisk(t *testing.T) {
	if !spaceCritical.Refuses(&fsmpb.Access{Op: &fsmpb.Access_WrongClass{WrongClass: &fsmpb.WrongClass{Operation: uint32(audit.OpSettingsSet)}}}) {
		t.Error("it enters the log")
	}
}

// TestRenewalsOnFullDisks: grants are renewed for as long as they can be used, and a refreshed one is never refused.
func TestRenewalsOnFullDisks(t *testing.T) {
	for _, s := range []Space{spaceLow, spaceVeryLow, spaceCritical} {
		begin := s.Refuses(&fsmpb.Access{Op: &fsmpb.Access_RenewBegin{RenewBegin: &fsmpb.RenewBegin{}}})
		commit := s.Refuses(&fsmpb.Access{Op: &fsmpb.Access_RenewCommit{RenewCommit: &fsmpb.RenewCommit{}}})
		if begin == s.allows("use") || commit {
			t.Errorf("%s: refuses the begin: %t, and the commit: %t", s, begin, commit)
		}
	}
}

func TestShortageBeginsWherePutsEnd(t *testing.T) {
	for s, want := range map[Space]int{spaceOK: 0, spaceWarning: 0, spaceLow: 1, spaceVeryLow: 2, spaceCritical: 3} {
		if got := s.shortage(); got != want || s.allows("put") != (got == 0) {
			t.Errorf("%s is a shortage of %d", s, got)
		}
	}
}

func TestSpareBytesEndWhereTheDiskIsLow(t *testing.T) {
	for _, total := range []uint64{10 << 30, 10 * countedDisk} {
		mark := uint64(-spareBytes(0, total))
		if spareBytes(mark+1, total) != 1 || spaceOK.After(mark, total) != spaceWarning || spaceOK.After(mark-1, total) != spaceLow {
			t.Errorf("a disk of %d bytes has none to spare at %d", total, mark)
		}
	}
}

package server

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func TestDiskMarks(t *testing.T) {
	for _, c := range []struct {
		was  space
		free uint64 // of 10,000
		want space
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
		if got := c.was.after(c.free, 10_000); got != c.want {
			t.Errorf("%v, then %d of 10000 free: %v, want %v", c.was, c.free, got, c.want)
		}
	}
	if got := spaceLow.after(0, 0); got != spaceLow {
		t.Errorf("a disk that can't be looked at: %v", got)
	}
	for free, want := range map[uint64]space{10 << 30: spaceOK, 9 << 30: spaceWarning, 4 << 30: spaceLow, 1 << 30: spaceCritical} {
		if got := spaceOK.after(free, 4<<40); got != want {
			t.Errorf("%d GiB of 4 TiB are free: %v, want %v", free>>30, got, want)
		}
	}
	for _, c := range []struct {
		states []space
		want   space
	}{
		{nil, spaceOK},
		{[]space{spaceLow}, spaceLow},
		{[]space{spaceLow, spaceOK}, spaceLow},
		{[]space{spaceOK, spaceCritical, spaceOK}, spaceOK},
		{[]space{spaceCritical, spaceOK, spaceLow}, spaceLow},
		{[]space{spaceOK, spaceOK, spaceLow, spaceLow}, spaceLow},
		{[]space{spaceOK, spaceCritical, spaceOK, spaceLow, spaceOK}, spaceOK},
	} {
		if got := majorityOf(c.states); got != c.want {
			t.Errorf("%v: %v, want %v", c.states, got, c.want)
		}
	}
}

// TestFullDiskAllowsWhatIsListed: an operation that nobody listed is refused as soon
// as disks are low, and so is everything that stores a value.
func TestFullDiskAllowsWhatIsListed(t *testing.T) {
	const unlisted = "unlisted"
	for _, op := range []protoreflect.Name{unlisted, "put", "rotate_stage", "key_rewrap"} {
		for state, want := range map[space]bool{spaceOK: true, spaceWarning: true, spaceLow: false, spaceVeryLow: false, spaceCritical: false} {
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
	var d diskWatch
	d.verdict.Store(uint32(spaceCritical))
	if d.refuse(&fsmpb.Access{Op: &fsmpb.Access_WrongClass{WrongClass: &fsmpb.WrongClass{Operation: uint32(audit.OpSettingsSet)}}}) == 0 {
		t.Error("it enters the log")
	}
}

// TestRenewalsOnFullDisks: grants are renewed for as long as they can be used, and a refreshed one is never refused.
func TestRenewalsOnFullDisks(t *testing.T) {
	var d diskWatch
	for _, s := range []space{spaceLow, spaceVeryLow, spaceCritical} {
		d.verdict.Store(uint32(s))
		begin := d.refuse(&fsmpb.Access{Op: &fsmpb.Access_RenewBegin{RenewBegin: &fsmpb.RenewBegin{}}})
		commit := d.refuse(&fsmpb.Access{Op: &fsmpb.Access_RenewCommit{RenewCommit: &fsmpb.RenewCommit{}}})
		if (begin == 0) != s.allows("use") || commit != 0 {
			t.Errorf("%s: begin %v, commit %v", s, begin, commit)
		}
	}
}

// TestSilentVotersFillNoDisk: voters that don't answer, as after an outage of SPIRE, count with
// what they said last, and as having room where they never said anything.
func TestSilentVotersFillNoDisk(t *testing.T) {
	voter := func(id string, disk space, err error) memberStatus {
		return memberStatus{Member: &clusterpb.Member{Id: id, Voter: true}, Value: &clusterpb.StatusResponse{Disk: uint32(disk)}, Err: err}
	}
	d := diskWatch{voters: map[string]space{}}
	away := errors.New("away")
	for _, answers := range [][]memberStatus{
		{voter("n1", 0, nil), voter("n2", 0, away), voter("n3", 0, away)},
		{voter("n1", 0, nil), voter("n2", spaceWarning, nil), voter("n3", spaceLow, nil)},
		{voter("n1", 0, nil), voter("n2", 0, away), voter("n3", 0, away)},
	} {
		states := d.votersSpace("n1", spaceOK, answers)
		if got := majorityOf(states); got >= spaceLow {
			t.Errorf("a majority's disks are %s", got)
		}
	}
	if d.voters["n2"] != spaceWarning || d.voters["n3"] != spaceLow {
		t.Errorf("what they said last is forgotten: %v", d.voters)
	}
}

func TestShortageBeginsWherePutsEnd(t *testing.T) {
	for s, want := range map[space]int{spaceOK: 0, spaceWarning: 0, spaceLow: 1, spaceVeryLow: 2, spaceCritical: 3} {
		if got := s.shortage(); got != want || s.allows("put") != (got == 0) {
			t.Errorf("%s is a shortage of %d", s, got)
		}
	}
}

func TestSpareBytesEndWhereTheDiskIsLow(t *testing.T) {
	for _, total := range []uint64{10 << 30, 10 * countedDisk} {
		mark := uint64(-spareBytes(0, total))
		if spareBytes(mark+1, total) != 1 || spaceOK.after(mark, total) != spaceWarning || spaceOK.after(mark-1, total) != spaceLow {
			t.Errorf("a disk of %d bytes has none to spare at %d", total, mark)
		}
	}
}

func TestLeaderHandsOverBeforeItRefuses(t *testing.T) {
	for name, c := range map[string]struct{ was, own, majority, want space }{
		"it has just filled up":   {spaceWarning, spaceCritical, spaceOK, spaceWarning},
		"it still leads":          {spaceCritical, spaceCritical, spaceOK, spaceCritical},
		"no majority has room":    {spaceOK, spaceLow, spaceLow, spaceLow},
		"its followers are full":  {spaceOK, spaceOK, spaceLow, spaceLow},
		"it has just gained room": {spaceLow, spaceOK, spaceOK, spaceOK},
	} {
		if got := leaderVerdict(c.was, c.own, c.majority); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

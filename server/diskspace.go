package server

import (
	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/audit"
)

// space is how much room a disk has left. As disks fill up, the leader refuses more and more
// operations, so that what makes room still works on a disk that is nearly full.
type space uint32

// Each state begins below its share in diskMarks.
const (
	spaceOK space = iota
	spaceWarning
	spaceLow // from here on allowedUntil decides
	spaceVeryLow
	spaceCritical
)

// countedDisk caps the disk size that the thresholds refer to. A node needs no more free space just because its disk is larger.
const countedDisk = 100 << 30

// diskMarks are the thresholds of free space, in percent of the file system or of countedDisk, whichever is smaller. A disk
// leaves a state only half a point above its threshold, so that the state doesn't flap.
var diskMarks = []float64{spaceOK: 100, spaceWarning: 10, spaceLow: 5, spaceVeryLow: 3, spaceCritical: 2}

const backAbove = 0.5

func (s space) String() string {
	return []string{"ok", "warning", "low", "very low", "critical"}[min(s, spaceCritical)]
}

// after is the state that follows this one, now that so many bytes are free.
func (s space) after(free, total uint64) space {
	if total == 0 {
		return s
	}
	percent := 100 * float64(free) / float64(min(total, countedDisk))
	next := spaceOK
	for state, mark := range diskMarks {
		if state := space(state); percent < mark || state <= s && percent < mark+backAbove {
			next = state
		}
	}
	return next
}

// diskSpace is what the file system of dir has for this process, and its size,
// in bytes; zero where that can't be told.
func diskSpace(dir string) (free, total uint64) {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0, 0
	}
	return st.Bavail * uint64(st.Bsize), st.Blocks * uint64(st.Bsize)
}

// allowedUntil is the fullest state of the disks in which an operation still passes.
// The leader refuses every other operation from spaceLow on. A new operation belongs in
// here only if a cluster without room needs it.
var allowedUntil = map[audit.Operation]space{
	// What makes room, and what ends a rotation: it adds no version.
	audit.OpDelete: spaceCritical, audit.OpDestroy: spaceCritical, audit.OpSweep: spaceCritical,
	audit.OpRotateCommit: spaceCritical, audit.OpRotateAbort: spaceCritical,
	audit.OpAuditArchived: spaceCritical, audit.OpAuditWitnessed: spaceCritical, audit.OpAuditRemove: spaceCritical,
	// What operators need to find the cause, shut somebody out, and change nodes and keys.
	audit.OpAuditQuery: spaceCritical, audit.OpAuditTail: spaceCritical, audit.OpAuditVerify: spaceCritical,
	audit.OpAuditCheckpoint: spaceCritical,
	audit.OpBlock:           spaceCritical, audit.OpUnblock: spaceCritical, audit.OpBlockList: spaceCritical,
	audit.OpIdentityAdd: spaceCritical, audit.OpIdentityRemove: spaceCritical, audit.OpIdentityList: spaceCritical,
	audit.OpSettingsGet: spaceCritical, audit.OpSettingsSet: spaceCritical,
	audit.OpTokenCreate: spaceCritical, audit.OpTokenList: spaceCritical, audit.OpTokenRevoke: spaceCritical,
	audit.OpMemberJoin: spaceCritical, audit.OpMemberPromote: spaceCritical, audit.OpMemberRemove: spaceCritical,
	audit.OpMemberTransfer: spaceCritical, audit.OpMemberLeave: spaceCritical, audit.OpMemberAnnounce: spaceCritical,
	audit.OpKeyAdd: spaceCritical, audit.OpKeyDurable: spaceCritical, audit.OpKeyActivate: spaceCritical,
	audit.OpKeyRelease: spaceCritical, audit.OpKeyUse: spaceCritical, audit.OpKeysStatus: spaceCritical,
	audit.OpRecoveryCreate: spaceCritical, audit.OpBootstrap: spaceCritical,
	// A backup stores a row here, and is needed most when a disk is about to fill up.
	audit.OpBackupCreate: spaceVeryLow, audit.OpBackupStored: spaceVeryLow,
	// Reads, each of which adds an audit row.
	audit.OpGet: spaceVeryLow, audit.OpUse: spaceVeryLow, audit.OpIssueToken: spaceVeryLow, audit.OpList: spaceVeryLow, audit.OpDescribe: spaceVeryLow, audit.OpVersions: spaceVeryLow,
	audit.OpWatch: spaceVeryLow, audit.OpUndelete: spaceVeryLow, audit.OpThrottled: spaceVeryLow, audit.OpIdentityRefused: spaceVeryLow,
	audit.OpRequestList: spaceVeryLow,
}

// allows says whether an operation passes while the disks are in this state.
func (s space) allows(op audit.Operation) bool { return s < spaceLow || s <= allowedUntil[op] }

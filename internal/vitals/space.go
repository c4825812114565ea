package vitals

import "math"

// Space is how much room a disk has left. As disks fill up, the leader refuses more and more
// operations, so that what makes room still works on a disk that is nearly full.
type Space uint32

// Each state begins below its share in diskMarks.
const (
	spaceOK Space = iota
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

func (s Space) String() string {
	return []string{"ok", "warning", "low", "very low", "critical"}[min(s, spaceCritical)]
}

// shortage is 0 while a disk has room for puts, and higher the fuller it is. A disk that only has a warning still has room.
func (s Space) shortage() int { return int(max(s, spaceWarning) - spaceWarning) }

// After returns the state that follows this one, given the disk's free and total bytes.
func (s Space) After(free, total uint64) Space {
	if total == 0 {
		return s
	}
	percent := 100 * float64(free) / float64(min(total, countedDisk))
	next := spaceOK
	for state, mark := range diskMarks {
		if state := Space(state); percent < mark || state <= s && percent < mark+backAbove {
			next = state
		}
	}
	return next
}

// spareBytes is how much more a disk can hold before it is low; negative once it is. A disk of unknown size sets no bound.
func spareBytes(free, total uint64) int64 {
	if total == 0 {
		return math.MaxInt64
	}
	return int64(min(free, math.MaxInt64)) - int64(diskMarks[spaceLow]*float64(min(total, countedDisk))/100)
}

package succession

// Symptom says why a leader should hand over. Its text appears in the node's log messages.
type Symptom string

// The symptoms. A stuck entry may be waiting for the leader's disk, but also for the followers, the store or the CPU. So there are two
// symptoms for it: StuckWrite if the leader's own writes are slow, and StuckEntry if they are not.
const (
	None       Symptom = ""
	StuckWrite Symptom = "an entry is stuck, and writes to the raft log are slow; check the data disk"
	StuckEntry Symptom = "an entry is stuck, although this node's writes to the raft log are not slow"
	Unreached  Symptom = "no follower reaches this node; check its --advertise and the firewall"
	SlowerDisk Symptom = "writes to the raft log are much slower than the followers'"
	LowSpace   Symptom = "this node has less free disk space than other members"
	NoSnapshot Symptom = "a follower needs a snapshot, but this node is too damaged to send one"
)

// sickness returns the leader's worst symptom, apart from LowSpace and NoSnapshot, which have their own rules. It ignores all symptoms
// for retryAfter after the leader has tried to hand over, and SlowerDisk for slowerHold after a successful hand-over.
func (m *Memory) sickness(f Facts) Symptom {
	stuck := m.stuckFor >= f.StuckAfter
	switch {
	case m.now < m.nextTry:
		return None
	case stuck && f.Self.Writes().Slow > 0:
		return StuckWrite
	case stuck:
		return StuckEntry
	case m.unreachedFor >= f.UnreachedAfter:
		return Unreached
	case m.now >= m.nextTryIfSlower && !f.lacksCPU() && len(f.Others.Running().Where(isMuchQuicker)) >= f.Majority():
		return SlowerDisk
	}
	return None
}

// lacksCPU reports whether waits for a processor could explain at least half of the disk's delay. The measured time of a write
// includes such waits, so a busy leader's disk can look slow. A hand-over would not help then: the successor would get the leader's
// work, and wait for a processor just as long.
func (f Facts) lacksCPU() bool { return 2*f.Self.CpuDelay >= f.Self.GetWriteDelay() }

// lacksSpace reports whether this leader is shorter of disk space than a majority of the voters. Only then does it accept calls that
// its own disk has no room for, because every leader refuses just the calls for which a majority has no room.
func (m *Memory) lacksSpace(f Facts) bool {
	own, majority := f.Shortages()
	return m.now >= m.nextTryIfFull && own > majority
}

// owesSnapshot reports whether a follower waits for a snapshot that this leader cannot send.
//
// Damage alone is no symptom, because a damaged node sometimes has to lead. Backups are taken from followers. So if just one node is
// still readable, a damaged node must lead while the operator takes a backup from the readable one.
func (m *Memory) owesSnapshot(f Facts) bool {
	refused := f.Self.CannotSendSnapshot && f.RefusedSnapshotIn == f.Self.Term
	return f.Self.Leads() && refused && m.now >= m.nextTry
}

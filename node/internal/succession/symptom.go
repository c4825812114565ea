package succession

// Symptom says why a leader should hand over, in the words of its log.
type Symptom string

// The symptoms. An entry can also wait for the followers, the store or the CPU, so only StuckWrite blames the disk for that.
const (
	None       Symptom = ""
	StuckWrite Symptom = "an entry is stuck, and writes to the raft log are slow; check the data disk"
	StuckEntry Symptom = "an entry is stuck, although this node's writes to the raft log are not slow"
	Unreached  Symptom = "no follower reaches this node; check its --advertise and the firewall"
	SlowerDisk Symptom = "writes to the raft log are much slower than the followers'"
	LowSpace   Symptom = "this node has less free disk space than other members"
	NoSnapshot Symptom = "a follower needs a snapshot, but this node is too damaged to send one"
)

// sickness returns the leader's worst symptom other than LowSpace and NoSnapshot, unless that symptom must wait after a hand-over.
func (m *Memory) sickness(f Facts) Symptom {
	stuck := m.stuckFor >= f.StuckAfter
	switch {
	case m.now < m.nextTry:
		return None
	case stuck && f.Self.Disk.Slow > 0:
		return StuckWrite
	case stuck:
		return StuckEntry
	case m.unreachedFor >= f.UnreachedAfter:
		return Unreached
	case m.now >= m.nextTryIfSlower && !f.lacksCPU() && len(where(f.Survey, isMuchQuicker)) >= f.majority():
		return SlowerDisk
	}
	return None
}

// lacksCPU reports whether waits for a processor explain much of the disk's delay. A write includes such waits, and a successor would
// have them too once it had the leader's work.
func (f Facts) lacksCPU() bool { return 2*f.CPUDelay >= f.Self.Disk.Delay }

// lacksSpace reports whether another leader would refuse fewer calls. Any leader refuses what a majority has no room for.
func (m *Memory) lacksSpace(f Facts) bool {
	return m.now >= m.nextTryIfFull && f.Self.Shortage > f.MajorityShortage
}

// owesSnapshot reports whether a follower waits for a snapshot that this leader cannot send. Damage alone is no symptom: leaders make no
// backups, so a damaged node must be able to lead while the only readable one is backed up.
func (m *Memory) owesSnapshot(f Facts) bool {
	refused := f.Self.CannotSendSnapshot && f.RefusedSnapshotIn == f.Self.Term
	return f.Self.Leads && refused && m.now >= m.nextTry
}

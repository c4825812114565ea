package cluster

import "slices"

// maxMoves is how many moves a disk remembers.
const maxMoves = 64

// Moves are the times at which a disk started at a new address, in unix nanoseconds and ascending. Its first address has the time
// 0, and empty Moves mean only that one. Two copies of a disk share the moves before the copy was made, and no later one.
type Moves []int64

func (m Moves) orFirst() Moves {
	if len(m) == 0 {
		return Moves{0}
	}
	return m
}

// Last returns the time of the latest move.
func (m Moves) Last() int64 { return slices.Max(m.orFirst()) }

// Add returns the moves with a new one, which comes last whatever the clock says.
func (m Moves) Add(now int64) Moves {
	m = append(slices.Clone(m.orFirst()), max(now, m.Last()+1))
	return m[max(0, len(m)-maxMoves):]
}

// Lack reports whether the move at a time was another copy's. It is false for a time before the oldest move that is remembered.
func (m Moves) Lack(movedAt int64) bool {
	return movedAt > m.orFirst()[0] && !slices.Contains(m, movedAt)
}

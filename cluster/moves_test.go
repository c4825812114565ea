package cluster

import "testing"

// TestMoves: a node that replays the log sees each of a disk's moves, however old, and must fence it for none of them.
func TestMoves(t *testing.T) {
	t.Parallel()
	var own Moves
	made := []int64{0}
	for i := range int64(2 * maxMoves) {
		clone := own.Add(1000 * (i + 1))
		own = own.Add(1000*(i+1) + 500 - 5000*(i%2)) // its clock also goes back
		if !own.Lack(clone.Last()) || !clone.Lack(own.Last()) {
			t.Fatalf("%v and %v don't exclude each other", own, clone)
		}
		made = append(made, own.Last())
		for _, at := range made {
			if own.Lack(at) || len(own) > maxMoves {
				t.Fatalf("%v lacks its own move at %d, or is too long", own, at)
			}
		}
	}
}

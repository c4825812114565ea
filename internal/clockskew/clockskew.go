// Package clockskew decides whether a node's clock is wrong. A leader's check before it stamps an entry, the choice of its successor
// and the warning of `hexrd status` all use it.
package clockskew

import (
	"slices"
	"time"
)

// Limit is how far a clock may be from the median of the voters' clocks.
const Limit = 5 * time.Second

// Of returns how far a clock is ahead of the median of the voters' clocks. All are offsets from one reference, and voters must not be
// empty. With an even number of voters the lower median counts: time may stand still, but a jump ahead would expire every SVID for good.
func Of(clock time.Duration, voters []time.Duration) time.Duration {
	median := slices.Sorted(slices.Values(voters))[(len(voters)-1)/2]
	reference := time.Unix(0, 0) // Time.Sub does not overflow, even for clocks that are centuries apart
	return reference.Add(clock).Sub(reference.Add(median))
}

// IsWrong reports whether a clock is further than Limit from that median.
func IsWrong(clock time.Duration, voters []time.Duration) bool {
	return Of(clock, voters).Abs() > Limit
}

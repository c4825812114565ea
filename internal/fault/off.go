//go:build !hexrdfault

package fault

import "time"

const enabled = false

// Point is a place to crash at.
func Point(string) {}

// Now is the time of the clock.
func Now() time.Time { return time.Now() }

// ScrubPause is how long a node waits before its next scrub.
func ScrubPause(usual time.Duration) time.Duration { return usual }

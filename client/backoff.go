package client

import (
	"math/rand/v2"
	"time"
)

const (
	firstPause    = 20 * time.Millisecond
	maxPause      = 500 * time.Millisecond // between the tries of a call
	maxWatchPause = 2 * time.Second        // before a watch is opened again
)

// backoffAfter is how long to wait after that many pauses in a row. It doubles up to about longest. It is random, so that
// the clients of a node that failed don't all come back together.
func backoffAfter(pauses int, longest time.Duration) time.Duration {
	d := min(firstPause<<min(pauses, 16), longest)
	return d/2 + rand.N(d)
}

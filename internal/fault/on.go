//go:build hexrdfault

package fault

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const enabled = true

var passed atomic.Int64

// Point is a place to crash at.
func Point(name string) {
	want, nth, _ := strings.Cut(os.Getenv("HEXRD_FAULT_CRASH"), ":")
	if want != name {
		return
	}
	n, err := strconv.ParseInt(nth, 10, 64)
	if err != nil {
		n = 1
	}
	if passed.Add(1) == n {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {} // nothing more of this process may happen
	}
}

// Now is the time of the clock.
func Now() time.Time {
	now := time.Now()
	data, err := os.ReadFile(os.Getenv("HEXRD_FAULT_CLOCK"))
	if err != nil {
		return now
	}
	off, err := time.ParseDuration(strings.TrimSpace(string(data)))
	if err != nil {
		return now
	}
	return now.Add(off)
}

// ScrubPause is how long a node waits before its next scrub.
func ScrubPause(usual time.Duration) time.Duration {
	if pause, err := time.ParseDuration(os.Getenv("HEXRD_FAULT_SCRUB")); err == nil {
		return pause
	}
	return usual
}

// Package testpace keeps costly tests out of `make test`, and makes tests of real expiry independent of the machine's speed.
package testpace

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

const (
	tries = 3
	// longPause is a little less than the pause after which a node closes the connections of all callers.
	longPause = 2500 * time.Millisecond
)

// Retry runs a test that must connect before a credential expires, and keep its connections open. It starts over only if the
// credential expired before Try.Ready, or if the test failed after this process was paused. The last try always counts.
func Retry(t *testing.T, test func(*Try)) {
	for n, again := 1, true; again; n++ {
		again = false
		t.Run(fmt.Sprint("try ", n), func(t *testing.T) {
			try := &Try{T: t, number: n, beat: time.Now()}
			var watching sync.WaitGroup
			watching.Go(try.watch)
			t.Cleanup(watching.Wait)
			defer func() { again = try.abandoned }()
			test(try)
		})
	}
}

// Try is one run of a test. Only the test's own goroutine may use it.
type Try struct {
	*testing.T
	number    int
	readyBy   time.Time // zero before Lifetime and after Ready
	abandoned bool

	mu     sync.Mutex
	beat   time.Time
	paused bool
}

// Lifetime returns the lifetime for a credential that is issued now. It doubles with each try.
func (t *Try) Lifetime(first time.Duration) time.Duration {
	life := first << (t.number - 1)
	t.readyBy = time.Now().Add(life).Truncate(time.Second) // as in a certificate
	return life
}

// Ready says that the test no longer needs the credential to be valid.
func (t *Try) Ready() {
	t.Helper()
	if t.isLate() {
		t.Fatal("the credential expired before the test was ready")
	}
	t.readyBy = time.Time{}
}

func (t *Try) Error(args ...any)            { t.Helper(); t.excuse(); t.T.Error(args...) }
func (t *Try) Errorf(f string, args ...any) { t.Helper(); t.excuse(); t.T.Errorf(f, args...) }
func (t *Try) Fatal(args ...any)            { t.Helper(); t.excuse(); t.T.Fatal(args...) }
func (t *Try) Fatalf(f string, args ...any) { t.Helper(); t.excuse(); t.T.Fatalf(f, args...) }

// excuse abandons the try if the machine explains its failure.
func (t *Try) excuse() {
	if late, paused := t.isLate(), t.wasPaused(); (late || paused) && t.number < tries {
		t.abandoned = true
		t.Skipf("starting over (credential expired too early: %t, process paused: %t)", late, paused)
	}
}

func (t *Try) isLate() bool { return !t.readyBy.IsZero() && time.Now().After(t.readyBy) }

// wasPaused reports whether any two of its calls were longPause apart.
func (t *Try) wasPaused() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	t.paused, t.beat = t.paused || now.Sub(t.beat) > longPause, now
	return t.paused
}

func (t *Try) watch() {
	for tick := time.Tick(longPause / 10); !t.wasPaused(); {
		select {
		case <-tick:
		case <-t.Context().Done():
			return
		}
	}
}

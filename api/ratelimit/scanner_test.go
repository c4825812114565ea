package ratelimit

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
	"github.com/hexrdev/hexrd/internal/overload"
)

// TestScansTakeTurns: a caller has one scan at a time, and a node has a few. Who waits for too long is
// refused, and a scan that ends makes room.
func TestScansTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits, err := New()
		if err != nil {
			t.Fatal(err)
		}
		scans := Scanner{make(chan struct{}, 2)}
		var running atomic.Int32
		release := make(chan struct{})
		answers := map[string]chan error{}
		begin := func(id string) {
			p, _, err := limits.Begin(id, settings.Effective(&fsmpb.Settings{}), overload.Share{})
			if err != nil {
				t.Fatal(err)
			}
			if answers[id] == nil {
				answers[id] = make(chan error, 3)
			}
			go func() {
				defer p.Release()
				answers[id] <- scans.Run(t.Context(), p, func() (int, error) {
					running.Add(1)
					<-release
					running.Add(-1)
					return 1, nil
				})
			}()
			synctest.Wait()
		}
		for _, c := range []struct {
			id      string
			running int32
		}{{"a", 1}, {"a", 1}, {"b", 2}, {"c", 2}} {
			if begin(c.id); running.Load() != c.running {
				t.Fatalf("%d scans run after one more of %s, want %d", running.Load(), c.id, c.running)
			}
		}
		if err := <-answers["a"]; !errors.Is(err, errTooManyScans) { // after maxScanWait
			t.Errorf("the second of a: %v", err)
		}
		if err := <-answers["c"]; !errors.Is(err, errTooManyScans) {
			t.Errorf("c, while a and b scan: %v", err)
		}
		begin("c")
		close(release)
		for _, id := range []string{"a", "b", "c"} {
			if err := <-answers[id]; err != nil {
				t.Errorf("%s: %v", id, err)
			}
		}
	})
}

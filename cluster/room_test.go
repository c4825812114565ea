package cluster

import (
	"strings"
	"testing"
	"time"
)

// TestWhoIsEvicted fills the tenants' pool, and lets one more connection in.
func TestWhoIsEvicted(t *testing.T) {
	type conn struct {
		id     string
		unused time.Duration
		calls  int
	}
	for name, open := range map[string][]conn{ // the last one is evicted
		"the least recently used":           {{"a/1", time.Minute, 0}, {"a/2", time.Hour, 0}},
		"an idle one, not a watch":          {{"a/1", time.Hour, 1}, {"a/1", time.Hour, 1}, {"a/2", time.Minute, 0}},
		"of the caller that has most":       {{"a/1", time.Hour, 0}, {"a/2", time.Minute, 0}, {"a/2", 2 * time.Minute, 0}},
		"of the tenant that has most":       {{"b/1", time.Hour, 0}, {"a/1", time.Minute, 0}, {"a/2", 2 * time.Minute, 0}},
		"of that tenant, even if it's busy": {{"b/1", time.Hour, 0}, {"a/1", 0, 1}, {"a/2", time.Millisecond, 0}},
	} {
		r := newRoom(Limits{Connections: len(open), ConnectionsPeer: 10}, func(id string) string { return strings.Split(id, "/")[0] })
		var last *Conn
		for _, c := range open {
			last = &Conn{peer: Peer{ID: c.id}, opened: time.Now().Add(-c.unused)}
			last.calls.Store(int64(c.calls))
			if r.enter(last) != nil {
				t.Fatalf("%s: an eviction while there is room", name)
			}
		}
		if victim := r.enter(&Conn{peer: Peer{ID: "c/1"}}); victim != last {
			t.Errorf("%s: another connection is evicted", name)
		}
	}
}

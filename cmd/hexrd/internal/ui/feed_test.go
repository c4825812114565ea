package ui

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestOlderAccessesAreMissed: who looks for what an agent did in the last month hears that the page knows less than that.
func TestOlderAccessesAreMissed(t *testing.T) {
	v := &viewer{}
	begin := time.Now().Add(-2 * time.Hour)
	for i := range maxRows + 1 {
		at := timestamppb.New(begin.Add(time.Duration(i) * time.Second))
		if err := v.feed.add(&hexrv1.AuditRow{Index: uint64(i), Time: at, Caller: "spiffe://hexr.cloud/agent/acme/bot/main"}); err != nil {
			t.Fatal(err)
		}
		if i == maxRows-1 && v.accesses(filter{Last: "30d"}).Cut {
			t.Error("it misses accesses, and has all")
		}
	}
	for last, cut := range map[string]bool{"30d": true, "1h": false} {
		if got := v.accesses(filter{Search: "nobody", Last: last}); got.Cut != cut {
			t.Errorf("of the last %s it says that it lacks accesses: %t", last, got.Cut)
		}
	}
}

// TestProbeIsHidden: the page hides the accesses of a dev cluster's probe. Elsewhere an agent of that name is one like others.
func TestProbeIsHidden(t *testing.T) {
	for _, dev := range []bool{true, false} {
		f := &feed{dev: dev}
		if err := f.add(&hexrv1.AuditRow{Caller: "spiffe://hexr.cloud/agent/demo/probe/main"}); err != nil {
			t.Fatal(err)
		}
		if rows, _ := f.newest(); (len(rows) == 0) != dev {
			t.Errorf("in a dev cluster (%t) it shows %d accesses of the probe", dev, len(rows))
		}
	}
}

// TestFeedAfterRecovery: new rows have the indexes of those that the cluster lost. A click must not show a lost one.
func TestFeedAfterRecovery(t *testing.T) {
	f := &feed{}
	for _, r := range []*hexrv1.AuditRow{{Index: 4}, {Index: 5, Path: "lost"}, {Index: 6, Path: "lost"}, {Index: 5, Path: "new"}} {
		if err := f.add(r); err != nil {
			t.Fatal(err)
		}
	}
	if rows, _ := f.newest(); len(rows) != 2 || rows[1].GetPath() != "new" {
		t.Errorf("the feed has %v", rows)
	}
}

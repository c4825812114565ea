package server

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/vitals"
)

func TestReadiness(t *testing.T) {
	election := func(r *readiness) { r.Self.Leader = "" }
	for name, c := range map[string]struct {
		change         func(*readiness)
		healthy, ready string // how the reason begins; empty if there is none
	}{
		"all is well":                  {func(*readiness) {}, "", ""},
		"an election":                  {election, "no leader", ""},
		"a partition":                  {func(r *readiness) { election(r); clear(r.Others) }, "no leader", "no leader"},
		"a start during an election":   {func(r *readiness) { election(r); r.Self.CatchingUp = true }, "no leader", "no leader"},
		"a new node behind a firewall": {func(r *readiness) { election(r); r.empty = true }, "no leader has reached", "no leader has reached"},
		"a new node":                   {func(r *readiness) { r.empty, r.votes = true, false }, "waiting", "waiting"},
		"a non-voter":                  {func(r *readiness) { r.votes = false }, "not a member", "not a member"},
		"no outgoing connections":      {func(r *readiness) { r.Self.CutOff = true }, "it cannot reach", "it cannot reach"},
		"a store that is behind":       {func(r *readiness) { r.Self.CatchingUp = true }, "catching up", "catching up"},
		"an expired certificate":       {func(r *readiness) { election(r); r.expired = true }, "its SVID", "its SVID"},
		"a failure":                    {func(r *readiness) { r.failed = true }, "failed", "failed"},
	} {
		follower := vitals.Entry{Report: &vitals.Report{Role: "follower"}, Answered: true}
		r := readiness{Table: vitals.Table{Self: &vitals.Report{Leader: "n3"}, Others: vitals.Entries{follower, {}}}, votes: true}
		c.change(&r)
		if ok, why := r.judge(true); ok != (c.healthy == "") || !strings.HasPrefix(why, c.healthy) {
			t.Errorf("%s: healthy is %t: %s", name, ok, why)
		}
		if ok, why := r.forLoadBalancers(); ok != (c.ready == "") || !strings.HasPrefix(why, c.ready) {
			t.Errorf("%s: ready is %t: %s", name, ok, why)
		}
	}
}

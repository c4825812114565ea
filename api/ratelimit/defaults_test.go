package ratelimit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/overload"
)

// TestBusyNode: five callers in turn take all they can.
func TestBusyNode(t *testing.T) {
	for _, c := range []struct {
		setting string
		chosen  *fsmpb.Settings
		want    []int
	}{
		{"in_flight_max", &fsmpb.Settings{}, []int{1024, 1024, 256, 256, 256}},
		{"in_flight_max", &fsmpb.Settings{InFlightMax: 1024}, []int{1024, 1024, 1024, 1024, 1024}},
		{"streams_max", &fsmpb.Settings{}, []int{1024, 1024, 1024, 1024, 16}},
		{"streams_max", &fsmpb.Settings{StreamsMax: 1024}, []int{1024, 1024, 1024, 1024, 1024}},
	} {
		l, err := New()
		if err != nil {
			t.Fatal(err)
		}
		var held []*Permit
		take := func(id string) error {
			p, _, err := l.Begin(id, c.chosen, overload.Share{})
			if err != nil {
				return err
			}
			if held = append(held, p); c.setting == "streams_max" {
				return p.BecomeStream(c.chosen)
			}
			return nil
		}
		for round := range 2 { // the node is idle again after the first
			got := make([]int, len(c.want))
			for i := range got {
				for err = take(fmt.Sprint(i)); err == nil; err = take(fmt.Sprint(i)) {
					got[i]++
				}
				if !strings.Contains(err.Error(), c.setting) {
					t.Errorf("%q does not name %s", err, c.setting)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s with {%v}, round %d: got %v, want %v", c.setting, c.chosen, round, got, c.want)
			}
			for _, p := range held {
				p.Release()
			}
		}
	}
}

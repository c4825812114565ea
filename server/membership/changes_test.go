package membership

import (
	"context"
	"testing"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

// elections is a cluster in which each transfer elects the next of these leaders, whoever was asked for.
type elections struct {
	Replica
	leaders []string
}

// electors are the peers of elections.
type electors struct {
	Peers
	of *elections
}

func (e *elections) Leader() (id, addr string) { return e.leaders[0], "" }

func (e electors) Change(context.Context, string, string, *clusterpb.ChangeRequest) error {
	e.of.leaders = e.of.leaders[1:]
	return nil
}

func TestTransferSucceedsOnlyAtItsTarget(t *testing.T) {
	for _, c := range []struct {
		to      string
		leaders []string
		want    string
	}{
		{"", []string{"n1", "n3"}, "n3"},
		{"n2", []string{"n1", "n2"}, "n2"},
		{"n2", []string{"n1", "n3", "n2"}, "n2"},
		{"n2", []string{"n1", "n3", "n1", "n3"}, ""},
	} {
		var changes Changes
		e := &elections{leaders: c.leaders}
		changes.Replica, changes.Peers = e, electors{of: e}
		if got, err := changes.Transfer(t.Context(), c.to); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("to %q with the leaders %v: %q, %v", c.to, c.leaders, got, err)
		}
	}
}

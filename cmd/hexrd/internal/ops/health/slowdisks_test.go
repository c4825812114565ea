package health

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestSlowDisksAreNamed: a recovery would lose data, and would not make them quicker.
func TestSlowDisksAreNamed(t *testing.T) {
	t.Parallel()
	slow, m := durationpb.New(700*time.Millisecond), &hexrv1.MembersResponse{Voters: 3}
	for _, id := range []string{"n1", "n2", "n3"} {
		m.Members = append(m.Members, &hexrv1.Member{Id: id, Suffrage: "voter", State: "follower", Disk: "ok", SlowWrite: slow})
	}
	for _, c := range []struct {
		s      *hexrv1.StatusResponse
		m      *hexrv1.MembersResponse
		first  string
		named  int
		serves bool
	}{
		{&hexrv1.StatusResponse{Leader: "n1"}, m, "the disk of n1 is slow", 3, true},
		{&hexrv1.StatusResponse{}, m, "no leader", 3, false},
		{&hexrv1.StatusResponse{Leader: "n1", DisksStalled: true}, m, "the disks that the quorum needs", 3, false},
		{&hexrv1.StatusResponse{Leader: "n1", DisksStalled: true, SlowWrite: slow}, nil, "the disks that the quorum needs", 1, false},
	} {
		out := strings.Join(Problems(c.s, c.m, Details{}), "\n")
		if !strings.HasPrefix(out, c.first) || strings.Count(out, "took 700ms") != c.named || strings.Contains(out, "hexrd recover") {
			t.Errorf("%v: %s", c.s, out)
		}
		if Of(c.s, c.m).HasQuorum() != c.serves {
			t.Errorf("%v: %+v", c.s, Of(c.s, c.m))
		}
	}
}

package health

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestStatusNamesWrongClocks(t *testing.T) {
	t.Parallel()
	m := &hexrv1.MembersResponse{Voters: 3, Members: []*hexrv1.Member{
		{Id: "n1", Suffrage: "voter", State: "leader", Disk: "ok"},
		{Id: "n2", Suffrage: "voter", State: "follower", Disk: "ok"},
		{Id: "n3", Suffrage: "voter", State: "follower", Disk: "ok", ClockSkew: durationpb.New(time.Minute + time.Millisecond)},
		{Id: "n4", Suffrage: "nonvoter", State: "follower", Disk: "ok", ClockSkew: durationpb.New(-7 * time.Second)},
	}}
	want := []string{
		"the clock of n3 is 1m0s ahead of the voters' median, so it cannot serve as the leader: check NTP on every node",
		"the clock of n4 is 7s behind the voters' median, so it cannot become a voter: check NTP on every node",
	}
	if got := Problems(&hexrv1.StatusResponse{Leader: "n1"}, m, Details{}); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

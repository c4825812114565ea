package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/vitals"
)

// TestMembersOfOld: a node that lags has read in its log that three nodes vote. Two of them lost their disks since, and
// whoever believed that log would stop the only voter.
func TestMembersOfOld(t *testing.T) {
	members := func(voters ...string) (out []*clusterpb.Member) {
		for _, id := range []string{"n1", "n2", "n3"} {
			out = append(out, &clusterpb.Member{Id: id, Voter: slices.Contains(voters, id)})
		}
		return out
	}
	lags := &clusterpb.StatusResponse{ConfigurationIndex: 5, Members: members("n1", "n2", "n3")}
	answers := askMembers(t.Context(), lags, func(_ context.Context, m *clusterpb.Member) (*clusterpb.StatusResponse, error) {
		switch m.GetId() {
		case "n1":
			return &clusterpb.StatusResponse{ConfigurationIndex: 20, Members: members("n1")}, nil
		case "n2":
			return lags, nil
		default:
			return nil, errors.New("down")
		}
	})
	for _, a := range answers {
		if a.Member.GetVoter() != (a.Member.GetId() == "n1") {
			t.Errorf("%s votes: %t", a.Member.GetId(), a.Member.GetVoter())
		}
	}
}

// TestFailuresBorne: each word is a member. Only voters that keep up count towards the failures that the cluster tolerates.
func TestFailuresBorne(t *testing.T) {
	for scenario, want := range map[string]uint32{
		"leader":                                     0,
		"leader follower follower":                   1,
		"leader follower down":                       0,
		"leader follower starting":                   0,
		"leader follower behind":                     0,
		"leader follower nonvoter":                   0,
		"leader follower follower follower follower": 2,
		"leader follower follower follower behind":   1,
		"leader follower down down down":             0,
	} {
		var answers []memberStatus
		for word := range strings.FieldsSeq(scenario) {
			a := memberStatus{Member: &clusterpb.Member{Voter: word != "nonvoter"}, Value: &vitals.Report{Role: word, CatchingUp: word == "behind"}}
			if word == "down" {
				a.Value, a.Err = nil, errors.New("down")
			}
			answers = append(answers, a)
		}
		if got := summarize(answers); got.GetFailuresBorne() != want || len(got.GetMembers()) != len(answers) {
			t.Errorf("%s: %v", scenario, got)
		}
	}
}

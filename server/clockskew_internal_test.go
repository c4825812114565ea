package server

import (
	"errors"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cluster/clusterpb"
)

func TestOnlyVotersThatAnswerDecideWhichClockIsWrong(t *testing.T) {
	now := time.Now()
	member := func(id string, voter bool, off time.Duration) memberStatus {
		return memberStatus{Member: &clusterpb.Member{Id: id, Voter: voter}, Value: &clusterpb.StatusResponse{NodeTime: now.Add(off).UnixNano()}}
	}
	down := memberStatus{Member: &clusterpb.Member{Id: "down", Voter: true}, Err: errors.New("down")}
	learner := member("learner", false, -time.Hour)

	wrong := wrongClocks([]memberStatus{down, learner, member("behind", true, -time.Minute), member("n1", true, 0), member("n2", true, time.Second)})
	if len(wrong) != 2 || wrong["behind"].AsDuration() != -time.Minute || wrong["learner"].AsDuration() != -time.Hour {
		t.Errorf("got %v", wrong)
	}
	if wrong := wrongClocks([]memberStatus{down, learner}); len(wrong) != 0 {
		t.Errorf("without a voter's clock: %v", wrong)
	}
}

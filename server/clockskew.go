package server

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/hexrdev/hexrd/internal/clockskew"
)

// wrongClocks returns, by ID, how far each wrong clock is ahead of the median of the voters that answered. The answers arrive within
// 2 s of each other, which bounds the error.
func wrongClocks(answers []memberStatus) map[string]*durationpb.Duration {
	clock := func(a memberStatus) time.Duration { return time.Duration(a.Value.GetNodeTime()) }
	var voters []time.Duration
	for _, a := range answers {
		if a.Err == nil && a.Member.GetVoter() {
			voters = append(voters, clock(a))
		}
	}
	if len(voters) == 0 {
		return nil
	}
	wrong := map[string]*durationpb.Duration{}
	for _, a := range answers {
		if a.Err == nil && clockskew.IsWrong(clock(a), voters) {
			wrong[a.Member.GetId()] = durationpb.New(clockskew.Of(clock(a), voters))
		}
	}
	return wrong
}

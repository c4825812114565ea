package workload

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hexrdev/hexrd/jepsen/arena"
)

// jobCalls is how many calls a short-lived caller makes with its logins.
const jobCalls = 10

// jobs is a Register whose workers keep starting new sessions, like CI jobs. Logins therefore meet every fault.
type jobs struct{ register *Register }

func (w jobs) Run(ctx context.Context, worker int, r *rand.Rand) {
	for first := w.register.Session; ctx.Err() == nil; {
		s := newSession(first.cluster, first.recorder, arena.LoginAgent, first.identity)
		for i := 0; i < jobCalls && ctx.Err() == nil; i++ {
			w.register.step(ctx, s, worker, r)
		}
		_ = s.Close()
	}
}

// addLogin adds callers who log in. Two keep their clients for the whole run, so their final reads show that a revoked
// login recovers.
func (l *Load) addLogin(ctx context.Context, s *Session) (err error) {
	if s.identity, err = l.Cluster.AddIssuer(ctx); err != nil {
		return err
	}
	register := &Register{Session: s, Cluster: l.Cluster, Pause: 60 * time.Millisecond, prefix: "login-"}
	l.employ(register, 2)
	l.employ(jobs{register}, 1)
	return nil
}

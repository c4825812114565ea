package broker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"

	"github.com/hexrdev/hexrd/client"
)

// maxUnchecked is how long an agent's requests go on while no node answers the checks. An election takes
// seconds. After a longer time the broker can't know whether the agent was blocked.
const maxUnchecked = 30 * time.Second

// agents tracks the agents that have requests running. It periodically asks the cluster whether each may still use secrets, and
// cancels the requests of an agent that may not.
type agents struct {
	vault Vault
	every time.Duration

	checks sync.WaitGroup

	mu   sync.Mutex
	byID map[string]*agent // SPIFFE IDs, of tokens that a node has verified
}

type agent struct {
	token   *jwtsvid.SVID // the latest
	running int
	ended   context.Context // with the reason
	end     context.CancelCauseFunc
}

// enter counts a request of the token's agent until leave is called. The context ends with the agent's
// right to use secrets. A node has verified the token before.
func (a *agents) enter(ctx context.Context, svid *jwtsvid.SVID) (_ context.Context, leave func()) {
	id := svid.ID.String()
	a.mu.Lock()
	defer a.mu.Unlock()
	who := a.byID[id]
	if who == nil || who.ended.Err() != nil {
		who = &agent{token: svid}
		who.ended, who.end = context.WithCancelCause(context.WithoutCancel(ctx))
		a.byID[id] = who
		a.checks.Go(func() { a.check(who) })
	}
	who.running++
	who.take(svid)
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(who.ended, func() { cancel(context.Cause(who.ended)) })
	return ctx, func() {
		stop()
		cancel(nil)
		a.leave(id, who)
	}
}

func (a *agents) leave(id string, who *agent) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if who.running--; who.running == 0 {
		who.end(nil)
		if a.byID[id] == who {
			delete(a.byID, id)
		}
	}
}

// need reports whether the token's agent has running requests whose token expires before this one.
func (a *agents) need(svid *jwtsvid.SVID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	who := a.byID[svid.ID.String()]
	return who != nil && svid.Expiry.After(who.token.Expiry)
}

// renew takes a newer token for the requests that run. A node has verified it before.
func (a *agents) renew(svid *jwtsvid.SVID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if who := a.byID[svid.ID.String()]; who != nil {
		who.take(svid)
	}
}

func (w *agent) take(svid *jwtsvid.SVID) {
	if svid.Expiry.After(w.token.Expiry) {
		w.token = svid
	}
}

// check runs while the agent has requests.
func (a *agents) check(who *agent) {
	tick := time.NewTicker(a.every)
	defer tick.Stop()
	for last := time.Now(); ; {
		select {
		case <-tick.C:
		case <-who.ended.Done():
			return
		}
		a.mu.Lock()
		token := who.token.Marshal()
		a.mu.Unlock()
		asked := time.Now()
		err := a.vault.CheckUse(who.ended, token)
		switch {
		case err == nil:
			last = asked
		case !unanswered(err) || time.Since(last) > maxUnchecked:
			who.end(err)
			return
		}
	}
}

// unanswered reports whether the check itself failed, so that the error is no verdict on the agent.
func unanswered(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrThrottled) || errors.Is(err, context.DeadlineExceeded)
}

// parseToken reads a token without verifying it, which only nodes do.
func parseToken(token string) (*jwtsvid.SVID, error) { return jwtsvid.ParseInsecure(token, nil) }

package front

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// fetchToken asks the broker who it is, and the Workload API for a token that only this broker can use.
func (f *Front) fetchToken(ctx context.Context) (string, error) {
	broker := wire.Hello{ID: f.cfg.Broker}
	if broker.ID == "" {
		if err := f.ask(ctx, http.MethodGet, "", &broker); err != nil {
			return "", err
		}
		// Whoever answers in the broker's place must not get a token that is good for anything else. Only hexrd
		// uses these two forms.
		if path := hexrv1.SplitID(broker.ID).Path; !strings.HasPrefix(path, "/hexr/broker/") && !strings.HasPrefix(path, "/oidc/") {
			return "", errNotABroker
		}
	}
	token, err := f.cfg.Token(ctx, broker.ID)
	if errors.Is(err, client.ErrUnavailable) {
		return "", wire.Unavailable("NO_TOKEN", err.Error())
	}
	if err != nil {
		return "", &client.Error{Code: codes.Unauthenticated, Reason: "NO_TOKEN", Message: err.Error()}
	}
	return token, nil
}

// ask speaks with the broker itself.
func (f *Front) ask(ctx context.Context, method, token string, answer *wire.Hello) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://broker/", nil)
	if err != nil {
		return err
	}
	wire.Envelope{Token: token, Front: f.id}.AddTo(r)
	resp, err := f.roundTrip(r)
	if err != nil {
		return errNoBroker
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(answer) != nil {
		return errNoBroker
	}
	return nil
}

// renewToken gives the broker the latest token while requests run, since a request may outlive its own. It repeats the token every
// second, because a request with the previous one may reach the broker later.
func (f *Front) renewToken(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if f.running.Load() == 0 {
			continue
		}
		if token, err := f.token.get(ctx); err == nil {
			attempt, cancel := context.WithTimeout(ctx, HoldTime) // a network may drop a connection silently
			_ = f.ask(attempt, http.MethodPost, token, &wire.Hello{})
			cancel()
		}
	}
}

// tokenPause is the time between two tries to fetch an agent's next token.
const tokenPause = 5 * time.Second

// agentToken caches the agent's token, and fetches a new one halfway through its life. If that fails, as when SPIRE's agent
// restarts, the old token is used until it expires. Callers that wait for a fetch share its result.
type agentToken struct {
	fetch   func(context.Context) (string, error)
	failure atomic.Pointer[error] // of the last fetch that failed

	lock       *semaphore.Weighted // a mutex that a caller can stop waiting for
	current    string
	renew, end time.Time // without a monotonic reading, which stands still while a laptop sleeps
	dropped    time.Time // when refused last took effect
}

func newAgentToken(fetch func(context.Context) (string, error)) *agentToken {
	return &agentToken{fetch: fetch, lock: semaphore.NewWeighted(1)}
}

func (t *agentToken) get(ctx context.Context) (string, error) {
	earlier := t.failure.Load()
	if err := t.lock.Acquire(ctx, 1); err != nil {
		return "", err
	}
	defer t.lock.Release(1)
	if time.Now().Before(t.renew) {
		return t.current, nil
	}
	if failure := t.failure.Load(); failure != earlier {
		return "", *failure
	}
	token, err := t.fetch(ctx)
	if left := time.Until(t.end); err != nil && left > 0 {
		t.renew = time.Now().Round(0).Add(min(left, tokenPause))
		return t.current, nil
	}
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, errNoBroker) { // each request has its own deadline, and its own HoldTime
			t.failure.Store(&err)
		}
		return "", err
	}
	svid, err := wire.ParseToken(token)
	if err != nil {
		return "", &client.Error{Code: codes.Unauthenticated, Reason: "NO_TOKEN", Message: "the SPIFFE Workload API returned no usable JWT-SVID"}
	}
	t.current, t.renew, t.end = token, svid.Expiry.Add(-max(0, time.Until(svid.Expiry))/2), svid.Expiry
	return token, nil
}

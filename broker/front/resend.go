package front

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/hexrdev/hexrd/broker/internal/replay"
	"github.com/hexrdev/hexrd/broker/wire"
)

// sendWithRetry repeats a request with a new token if the cluster refuses the first, because removing a member revokes the agent
// tokens that it signed. The service has not seen the first attempt.
func (f *Front) sendWithRetry(r *http.Request, e wire.Envelope) (resp *http.Response, err error) {
	var held *replay.Request
	if r.Body == nil || r.Header.Get("Expect") == "" {
		if held, err = f.bodies.Hold(r); err != nil {
			return nil, err
		}
	}
	attempt := func() *http.Request { return r.WithContext(r.Context()) }
	if held != nil {
		defer held.Release()
		attempt = held.Attempt
	}
	send := func(token string) (*http.Response, error) {
		r := attempt()
		r.Header = maps.Clone(r.Header) // the first attempt may still be writing its own
		e.Token = token
		e.AddTo(r)
		if r.Body == nil { // net/http repeats a GET whose connection breaks, unless it has a body
			r.Body, r.TransferEncoding = io.NopCloser(bytes.NewReader(nil)), []string{"identity"}
		}
		resp, err := f.roundTrip(r)
		if err != nil && !errors.As(err, new(dialError)) { // only a failed dial proves that nothing was sent
			return nil, wire.ErrBrokerLost
		}
		return resp, err
	}
	first := e.Token
	if resp, err = send(first); err != nil || resp.Header.Get(wire.ErrorHeader) != "BAD_AGENT_TOKEN" {
		return resp, err
	}
	f.token.refused(r.Context())
	switch second, _ := f.token.get(r.Context()); {
	case second == "" || second == first:
	case held == nil: // only the program can send this body again
		resp.StatusCode = http.StatusServiceUnavailable
		resp.Header.Set("Retry-After", "1")
	default:
		_ = resp.Body.Close()
		return send(second)
	}
	return resp, nil
}

// refused makes the next get fetch a token, at most once in tokenPause.
func (t *agentToken) refused(ctx context.Context) {
	if t.lock.Acquire(ctx, 1) != nil {
		return
	}
	defer t.lock.Release(1)
	if time.Since(t.dropped) >= tokenPause {
		t.renew, t.dropped = time.Time{}, time.Now()
	}
}

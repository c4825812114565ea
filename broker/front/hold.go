package front

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// HoldTime is how long a request waits for a broker that restarts.
	HoldTime    = 15 * time.Second
	redialPause = 50 * time.Millisecond
)

type holdKey struct{}

// withHold lets all dials for one request share HoldTime. The limit is a value, because it must not end the request itself, and
// because net/http passes only a context's values to a dial.
func withHold(ctx context.Context) (context.Context, context.CancelFunc) {
	hold, cancel := context.WithTimeout(ctx, HoldTime)
	return context.WithValue(ctx, holdKey{}, hold), cancel
}

// dial connects to the broker, and retries while the request is held. No byte has been sent yet, so that is safe for any request.
func (f *Front) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	hold, held := ctx.Value(holdKey{}).(context.Context)
	for {
		conn, err := f.cfg.Dial(ctx)
		if err == nil {
			return conn, nil
		}
		if !errors.As(err, new(*client.Error)) {
			err = errNoBroker
		}
		if !held || !errors.Is(err, client.ErrUnavailable) || !sleep.For(hold, redialPause) { // the wrong server is reported at once
			return nil, dialError{err}
		}
	}
}

// dialError marks a failure before any byte of the request was sent.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// roundTrip is the only way to the broker.
func (f *Front) roundTrip(r *http.Request) (*http.Response, error) {
	if f.remote != nil { // net/http pools connections by the URL's host
		to := *r.URL
		to.Host = f.remote.pool()
		r = r.WithContext(r.Context())
		r.URL = &to
	}
	return f.broker.RoundTrip(r)
}

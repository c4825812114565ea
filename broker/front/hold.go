package front

import (
	"context"
	"net"
	"time"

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
		if !held || !sleep.For(hold, redialPause) {
			return nil, errNoBroker
		}
	}
}

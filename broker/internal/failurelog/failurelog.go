// Package failurelog logs why a broker refused requests or cut streams, at a bounded rate.
package failurelog

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// RepeatAfter is the time between two reports of a failure that continues.
const RepeatAfter = time.Minute

// Log logs the first failure of each kind at once, and then their count once in RepeatAfter. It takes only the reason code
// from an error, because a message may quote a URL or a service. A nil *Log logs nothing.
type Log struct {
	logger *slog.Logger

	mu       sync.Mutex
	unlogged map[failureKind]int // has an entry for each recent kind
}

type failureKind struct{ event, reason string }

func New(logger *slog.Logger) *Log {
	return &Log{logger: cmp.Or(logger, slog.New(slog.DiscardHandler)), unlogged: map[failureKind]int{}}
}

// Refused counts a request or database login that got hexrd's error instead of a response.
func (l *Log) Refused(why error) {
	if !errors.Is(why, wire.ErrNoCredentials) { // git's first attempt always gets this
		l.count("requests refused", why)
	}
}

// Cut counts a response, WebSocket or database session that ended early, unless why is nil.
func (l *Log) Cut(why error) { l.count("streams cut", why) }

func (l *Log) count(event string, why error) {
	if l == nil || why == nil || errors.Is(why, context.Canceled) { // the program hung up
		return
	}
	kind := failureKind{event, "UNAVAILABLE"}
	if e, ok := errors.AsType[*client.Error](why); ok {
		kind.reason = cmp.Or(e.Reason, kind.reason)
	} else if errors.As(why, new(*pgconn.PgError)) {
		kind.reason = "DATABASE_LOGIN"
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, recent := l.unlogged[kind]
	l.unlogged[kind]++
	if !recent {
		l.write(kind)
	}
}

// Run logs the counts until ctx ends.
func (l *Log) Run(ctx context.Context) {
	for sleep.For(ctx, RepeatAfter) {
		l.Flush()
	}
}

func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, count := range l.unlogged {
		if count > 0 {
			l.write(kind)
		} else {
			delete(l.unlogged, kind)
		}
	}
}

// write requires l.mu.
func (l *Log) write(kind failureKind) {
	l.logger.Warn(kind.event, "reason", kind.reason, "count", l.unlogged[kind])
	l.unlogged[kind] = 0
}

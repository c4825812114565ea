package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/identity"
)

// svidWatch tells operators that this node's own SVID is about to expire, and that it has: until
// then nothing else shows that its renewal has stopped.
type svidWatch struct {
	source identity.Source
	log    *slog.Logger
	cached atomic.Pointer[svidLife]
}

// svidLife is the time in which an SVID and its CA are both valid.
type svidLife struct {
	begin, end time.Time
	outdated   <-chan struct{}
}

// life returns nil if there is no SVID. It verifies the chain only after the source has changed, since each use of a broker asks.
func (w *svidWatch) life() *svidLife {
	if life := w.cached.Load(); life != nil {
		select {
		case <-life.outdated:
		default:
			return life
		}
	}
	outdated := w.source.Updated()
	begin, end, err := identity.Life(w.source)
	if err != nil {
		return nil
	}
	life := &svidLife{begin, end, outdated}
	if time.Now().Before(end) { // a chain that is invalid now may become valid when the clock is corrected
		w.cached.Store(life)
	}
	return life
}

// expired reports whether this node's own certificate or its CA has expired.
func (w *svidWatch) expired() bool {
	life := w.life()
	return life == nil || !time.Now().Before(life.end)
}

// overdue reports whether the SVID should have been renewed by now, and when it expires.
func (w *svidWatch) overdue() (bool, time.Time) {
	begin, end, err := identity.Life(w.source)
	return err == nil && !time.Now().Before(renewBy(begin, end)), end
}

// renewBy returns when a quarter of a certificate's life is left, or 30 days if that is less. SPIRE renews at half of it.
func renewBy(begin, end time.Time) time.Time { return end.Add(-min(end.Sub(begin)/4, 30*24*time.Hour)) }

// run warns once when an SVID's renewal is overdue, and once when it has expired.
func (w *svidWatch) run(ctx context.Context) {
	var warned, ended time.Time // ends of the SVIDs that were logged
	for {
		renewed := w.source.Updated()
		begin, end, err := identity.Life(w.source)
		if err != nil {
			return // it is closing
		}
		last := renewBy(begin, end)
		wait := time.Until(last)
		switch now := time.Now(); {
		case !now.Before(end):
			if ended != end {
				ended = end
				w.log.Error("this node's SVID or its CA has expired, so clients and peers reject it; renew its certificate files, or check its workload api")
			}
			wait = time.Hour
		case !now.Before(last):
			if warned != end {
				warned = end
				w.log.Warn("this node's SVID or its CA is about to expire and has not been renewed; renew its certificate files, or check its workload api", "expires", end)
			}
			wait = time.Until(end)
		}
		select {
		case <-renewed:
		case <-time.After(wait):
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return
		}
	}
}

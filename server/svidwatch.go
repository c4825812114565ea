package server

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/issuetime"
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
	return err == nil && !time.Now().Before(issuetime.RenewBy(begin, end)), end
}

// lacks reports whether the SVID comes from `hexrd cert`, and is not valid for an address. Other CAs often name no hosts, or only a
// load balancer.
func (w *svidWatch) lacks(address string) bool {
	svid, err := w.source.GetX509SVID()
	host, _, _ := net.SplitHostPort(address)
	if err != nil || host == "" {
		return false
	}
	leaf := svid.Certificates[0]
	return slices.Contains(leaf.Subject.Organization, issuetime.Organization) && leaf.VerifyHostname(host) != nil
}

// run warns once when an SVID's renewal is overdue, and once when it has expired.
func (w *svidWatch) run(ctx context.Context) {
	var warned, ended time.Time // ends of the SVIDs that were logged
	for {
		renewed := w.source.Updated()
		begin, end, err := identity.Life(w.source)
		if err != nil {
			return // it is closing
		}
		last := issuetime.RenewBy(begin, end)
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

package server

import (
	"context"
	"log/slog"
	"time"

	"github.com/hexrdev/hexrd/identity"
)

// svidWatch tells operators that this node's own SVID is about to expire, and that it has: until
// then nothing else shows that its renewal has stopped.
type svidWatch struct {
	source identity.Source
	log    *slog.Logger
}

// expired reports whether this node's own certificate has expired. It doesn't verify the chain, since each use of a broker asks.
func (w svidWatch) expired() bool {
	svid, err := w.source.GetX509SVID()
	return err != nil || !time.Now().Before(svid.Certificates[0].NotAfter)
}

// overdue reports whether the SVID should have been renewed by now, and when it expires.
func (w svidWatch) overdue() (bool, time.Time) {
	begin, end, err := identity.Life(w.source)
	return err == nil && !time.Now().Before(lastQuarter(begin, end)), end
}

func lastQuarter(begin, end time.Time) time.Time { return end.Add(-end.Sub(begin) / 4) }

// run warns once when a quarter of an SVID's life is left, and once when it has ended. SPIRE
// renews at half of it.
func (w svidWatch) run(ctx context.Context) {
	var warned, ended time.Time // ends of the SVIDs that were logged
	for {
		renewed := w.source.Updated()
		begin, end, err := identity.Life(w.source)
		if err != nil {
			return // it is closing
		}
		last := lastQuarter(begin, end)
		wait := time.Until(last)
		switch now := time.Now(); {
		case !now.Before(end):
			if ended != end {
				ended = end
				w.log.Error("this node's SVID or its CA has expired, so clients and peers reject it; check the spire agent, or whatever renews the files")
			}
			wait = time.Hour
		case !now.Before(last):
			if warned != end {
				warned = end
				w.log.Warn("this node's SVID or its CA is about to expire and has not been renewed; check the spire agent, or whatever renews the files", "expires", end)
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

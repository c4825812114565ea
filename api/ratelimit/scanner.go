package ratelimit

import (
	"context"
	"runtime"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/refusal"
)

const (
	// maxScanWait is how long a call waits before its scan begins. Then it is refused. Streams wait
	// for as long as they are open.
	maxScanWait = 5 * time.Second
	// A node reads that many records (metadata of secrets, changes) or audit rows in the time of one
	// access.
	RecordsPerAccess = 16
	RowsPerAccess    = 64
)

var errTooManyScans = refusal.New(codes.ResourceExhausted, "TOO_MANY_IN_FLIGHT",
	"too many listings and audit queries are in progress: retry later")

// Scanner runs reads of many rows: one at a time for each caller, and on half of the processors, so
// that gets go on beside them.
type Scanner struct{ slots chan struct{} }

// NewScanner returns the one Scanner of a node.
func NewScanner() Scanner { return Scanner{make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))} }

// Run calls read, which returns its cost in accesses. It charges that to the caller's rate and waits for the rate to recover. So
// a caller that fetches page after page is slowed down instead of refused.
func (s Scanner) Run(ctx context.Context, p *Permit, read func() (accesses int, err error)) error {
	waiting, cancel := ctx, context.CancelFunc(func() {})
	if !p.isStream() {
		waiting, cancel = context.WithTimeoutCause(ctx, maxScanWait, errTooManyScans)
	}
	defer cancel()
	if err := acquire(waiting, p.usage.scanSlot); err != nil {
		return err
	}
	defer func() { <-p.usage.scanSlot }()
	if err := acquire(waiting, s.slots); err != nil {
		return err
	}
	accesses, err := func() (int, error) {
		defer func() { <-s.slots }()
		return read()
	}()
	p.chargeAndWait(ctx, accesses)
	return err
}

func acquire(ctx context.Context, slots chan struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

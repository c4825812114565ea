package ratelimit

import "context"

// MaxReading is how many requests of one caller a node reads at a time, since decoding a request can take a hundred times its
// size in memory. Further requests wait, and each holds only the 64 KiB that gRPC lets a caller send ahead.
const MaxReading = 4

// BeginReading waits until the node may read the call's request. The goroutine that reads it calls
// EndReading then.
func (p *Permit) BeginReading(ctx context.Context) error {
	var err error
	select {
	case p.usage.reading <- struct{}{}: // also if ctx has ended: an overloaded node reaches a call late, which is not its caller's fault
	default:
		err = acquire(ctx, p.usage.reading)
	}
	if err != nil {
		p.limiter.CountRefused(Refused{Caller: p.id, Count: 1})
	}
	p.isReading = err == nil
	return err
}

// EndReading frees the slot that BeginReading took. It returns false if the call holds none.
func (p *Permit) EndReading() bool {
	if !p.isReading {
		return false
	}
	p.isReading = false
	<-p.usage.reading
	return true
}

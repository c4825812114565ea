package handshakes

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	ratedSources = 4096
	// A handshake without a turn tries again after a random pause, whose limit doubles from the first to the longest.
	firstPause, LongestPause = 20 * time.Millisecond, 500 * time.Millisecond
)

// Rates limits the handshakes of each address, and of all together. It is safe for concurrent use.
type Rates struct {
	each, all int

	mu       sync.Mutex
	limiters *lru.Cache[rated, *rate.Limiter]
}

// rated is the key of a rate limiter: a protocol and an address, or no address for the overall limit. Each protocol has its own
// limiters, so raft's streams don't wait behind clients.
type rated struct{ source, protocol string }

// NewRates takes the handshakes per second for one address, whose bursts may be twice as large, and for all addresses.
func NewRates(each, all int) *Rates {
	limiters, _ := lru.New[rated, *rate.Limiter](ratedSources) // fails only for a size below 1
	return &Rates{each: each, all: all, limiters: limiters}
}

// Allow counts a handshake, if both rates have room for it.
func (r *Rates) Allow(source, protocol string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	own := r.limiter(rated{source, protocol}, r.each, 2*r.each)
	all := r.limiter(rated{"", protocol}, r.all, 1+r.all/50) // handshakes compute, so a burst blocks everything else
	return own.Tokens() >= 1 && all.Allow() && own.Allow()
}

// limiter requires r.mu.
func (r *Rates) limiter(of rated, perSecond, burst int) *rate.Limiter {
	l, ok := r.limiters.Get(of)
	if !ok {
		l = rate.NewLimiter(rate.Limit(perSecond), burst)
		r.limiters.Add(of, l)
	}
	return l
}

// Await calls takeTurn until it succeeds or fails, or ctx ends. Nobody is refused before that: a client that is refused tries again
// at once, and each try costs a connection.
//
// Handshakes don't queue. In a queue that is longer than clients wait, every turn goes to one that is about to leave.
func Await(ctx context.Context, takeTurn func() (bool, error)) error {
	for pause := firstPause; ; pause = min(2*pause, LongestPause) {
		if taken, err := takeTurn(); taken || err != nil {
			return err
		}
		if !sleep.For(ctx, rand.N(pause)) {
			return ctx.Err()
		}
	}
}

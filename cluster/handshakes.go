package cluster

import (
	"context"
	"net"
	"slices"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

const ratedSources = 4096

// handshakes bounds what TLS handshakes cost a node, before it knows who is there. Beyond a rate
// they wait; beyond a number of unfinished ones the oldest are closed.
type handshakes struct {
	limits Limits

	mu         sync.Mutex
	rates      *lru.Cache[rated, *rate.Limiter]
	unfinished []*handshake // the oldest first
}

// rated is the key of a rate limiter: a protocol and an address, or no address for the overall limit. Each protocol has its own
// limiters, so raft's streams don't wait behind clients.
type rated struct {
	source string // address without its port
	proto  protocol
}

// handshake is an unfinished handshake.
type handshake struct {
	source string
	cancel context.CancelFunc
}

func newHandshakes(limits Limits) (*handshakes, error) {
	rates, err := lru.New[rated, *rate.Limiter](ratedSources)
	return &handshakes{limits: limits, rates: rates}, err
}

// wait returns when a handshake may be answered, or ctx has ended. Nobody is refused before that:
// a client that is refused tries again at once, and each try costs a connection.
func (h *handshakes) wait(ctx context.Context, source string, proto protocol) error {
	err := h.rate(rated{source, proto}, h.limits.HandshakeRate, 2*h.limits.HandshakeRate).Wait(ctx)
	if err == nil { // in small bursts: handshakes compute, and block everything else
		err = h.rate(rated{"", proto}, h.limits.HandshakeRateAll, 1+h.limits.HandshakeRateAll/50).Wait(ctx)
	}
	if err != nil { // its turn would come too late
		<-ctx.Done()
	}
	return err
}

func (h *handshakes) rate(of rated, perSecond, burst int) *rate.Limiter {
	h.mu.Lock()
	defer h.mu.Unlock()
	l, ok := h.rates.Get(of)
	if !ok {
		l = rate.NewLimiter(rate.Limit(perSecond), burst)
		h.rates.Add(of, l)
	}
	return l
}

// begin adds a handshake, which cancel ends. If there are too many it ends the oldest one of the
// address that has the most. A client that finishes quickly gets in beside a flood that way.
func (h *handshakes) begin(source string, cancel context.CancelFunc) *handshake {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.unfinished) >= h.limits.Handshakes {
		h.dropOldest()
	}
	s := &handshake{source, cancel}
	h.unfinished = append(h.unfinished, s)
	return s
}

func (h *handshakes) dropOldest() {
	count, most := map[string]int{}, ""
	for _, s := range h.unfinished {
		if count[s.source]++; count[s.source] > count[most] {
			most = s.source
		}
	}
	i := slices.IndexFunc(h.unfinished, func(s *handshake) bool { return s.source == most })
	h.unfinished[i].cancel()
	h.unfinished = slices.Delete(h.unfinished, i, i+1)
}

// end removes a handshake that is over, finished or not.
func (h *handshakes) end(s *handshake) {
	s.cancel()
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.Index(h.unfinished, s); i >= 0 {
		h.unfinished = slices.Delete(h.unfinished, i, i+1)
	}
}

// source is the address that a connection comes from, without its port.
func source(c net.Conn) string { return hostOf(c.RemoteAddr().String()) }

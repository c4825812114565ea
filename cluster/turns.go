package cluster

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hexrdev/hexrd/internal/handshakes"
)

const (
	// turnsPerProcessor bounds the answers that a node computes at a time, so that raft's heartbeats wait behind only a few.
	turnsPerProcessor = 16
	// A node that is short of CPU answers one caller at a time, and then rests restPerTurn times as long as that took. So the rate
	// follows the CPU that the node really gets, which GOMAXPROCS does not tell.
	restPerTurn = 4
	longestRest = 200 * time.Millisecond
)

// turns decides when a node answers a TLS handshake. It adds the node's load to the rates.
type turns struct {
	rates    *handshakes.Rates
	load     Load
	shedding atomic.Bool // see Listener.Shed

	mu        sync.Mutex
	taken     map[protocol]int // handshakes that are being answered
	restUntil time.Time        // see restPerTurn
}

func newTurns(limits Limits) *turns {
	return &turns{rates: handshakes.NewRates(limits.HandshakeRate, limits.HandshakeRateAll), taken: map[protocol]int{}}
}

// wait returns with a turn, which the caller must end, or when ctx has ended.
func (h *turns) wait(ctx context.Context, source string, proto protocol, left func() bool) error {
	return handshakes.Await(ctx, func() (bool, error) {
		if left() || h.turnsAway(proto) {
			return false, net.ErrClosed
		}
		return h.takeTurn(source, proto), nil
	})
}

// takeTurn begins a turn, if the node has room for one and both rates allow it.
func (h *turns) takeTurn(source string, proto protocol) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.taken[proto] >= turnsPerProcessor*runtime.GOMAXPROCS(0) {
		return false
	}
	if isBusy := h.taken[proto] > 0 || time.Now().Before(h.restUntil); isBusy && h.mustSaveCPU(proto) {
		return false
	}
	if !h.rates.Allow(source, proto) {
		return false
	}
	h.taken[proto]++
	return true
}

func (h *turns) endTurn(proto protocol) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.taken[proto]--
}

// mustSaveCPU is never true for the protocols of nodes.
func (h *turns) mustSaveCPU(proto protocol) bool {
	return proto != protoRaft && proto != protoNode && h.load.isShortOfCPU()
}

func (h *turns) restAfter(turn time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.restUntil = time.Now().Add(min(restPerTurn*turn, longestRest))
}

// admit waits for the turn of the handshake on conn. The turn ends when the node writes its answer, so a client that is far away or
// stalls cannot prolong it. ctx must end with the handshake.
func (h *turns) admit(ctx context.Context, conn net.Conn, proto protocol) error {
	if err := h.wait(ctx, handshakes.Source(conn.RemoteAddr().String()), proto, func() bool { return hasLeft(conn) }); err != nil {
		return err
	}
	began, savesCPU := time.Now(), h.mustSaveCPU(proto)
	if savesCPU {
		runtime.Gosched() // the turn then includes a wait in the scheduler's queue
	}
	end := sync.OnceFunc(func() {
		if savesCPU {
			h.restAfter(time.Since(began))
		}
		h.endTurn(proto)
	})
	context.AfterFunc(ctx, end)
	if limited, ok := conn.(*readLimit); ok {
		limited.beforeWrite = end
	}
	return nil
}

package broker

import (
	"net"
	"sync"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
)

const (
	maxBuffered         = 64 << 20
	maxBufferedPerAgent = maxBuffered / 2 // so that one agent leaves room for the others
	bufferBlock         = 32 << 10
)

var errNoBuffer = &client.Error{Code: codes.ResourceExhausted, Reason: "RANGE",
	Message: "the broker's buffers for ranges of responses without Content-Length are full: retry, or request it without Range"}

// rangeBudget bounds the memory of a broker's range buffers. It refuses rather than waits, since buffers that grow could wait for
// each other. Its zero value is ready to use.
type rangeBudget struct {
	mu      sync.Mutex
	total   int
	byAgent map[spiffeid.ID]int
}

// add charges n bytes to an agent if they fit. A negative n refunds.
func (b *rangeBudget) add(agent spiffeid.ID, n int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total+n > maxBuffered || b.byAgent[agent]+n > maxBufferedPerAgent {
		return false
	}
	if b.byAgent == nil {
		b.byAgent = map[spiffeid.ID]int{}
	}
	b.total += n
	if b.byAgent[agent] += n; b.byAgent[agent] == 0 {
		delete(b.byAgent, agent)
	}
	return true
}

// rangeBuffer holds a part of one response, within the budget.
type rangeBuffer struct {
	budget  *rangeBudget
	agent   spiffeid.ID
	blocks  net.Buffers
	charged int
}

func (b *rangeBuffer) Write(p []byte) (written int, _ error) {
	for written < len(p) {
		if len(b.blocks) == 0 || len(b.blocks[len(b.blocks)-1]) == bufferBlock {
			if !b.budget.add(b.agent, bufferBlock) {
				return written, errNoBuffer
			}
			b.blocks, b.charged = append(b.blocks, make([]byte, 0, bufferBlock)), b.charged+bufferBlock
		}
		last := &b.blocks[len(b.blocks)-1]
		n := min(len(p)-written, bufferBlock-len(*last))
		*last, written = append(*last, p[written:written+n]...), written+n
	}
	return written, nil
}

func (b *rangeBuffer) release() { b.budget.add(b.agent, -b.charged) }

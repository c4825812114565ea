package ui

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	probeAgent   = "demo/probe" // who the probe is in the dev cluster
	probePath    = "probe"
	probeEvery   = 200 * time.Millisecond
	probeKept    = time.Minute
	probeWatched = 5 * time.Second // after the page asked last, the probe rests
)

// probe writes a secret of its own and reads it again, five times a second, from a click on and while somebody looks. It
// shows what an agent notices of a node that dies: a slower call, and never an old value.
type probe struct {
	client  *client.Client
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	on       bool      // the viewer has started it
	events   []event   // of the last minute, the oldest first
	watched  time.Time // when the page asked last
	samples  []sample  // of the last minute, the oldest first
	began    time.Time // the call that runs now; zero: none does
	done     int
	failed   int
	stale    int // reads that missed the write before them
	lastFail error
}

// sample is a write and the read after it.
type sample struct {
	at          time.Time
	write, read time.Duration
	failed      bool
}

// event is what a button did to a node.
type event struct {
	At   time.Time
	Text string
}

func openProbe(ctx context.Context, control *dev.Control) (*probe, error) {
	c, err := control.Client(ctx, probeAgent)
	if err != nil {
		return nil, err
	}
	p := &probe{client: c}
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	p.running.Go(func() { p.run(ctx) })
	return p, nil
}

func (p *probe) close() error {
	p.cancel()
	p.running.Wait()
	return p.client.Close()
}

func (p *probe) set(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.on = on
}

func (p *probe) run(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
			if p.begin() {
				p.writeAndRead(ctx, strconv.Itoa(n))
			}
		case <-ctx.Done():
			return
		}
	}
}

// begin reports whether the probe is on and somebody looks.
func (p *probe) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.on || time.Since(p.watched) > probeWatched {
		return false
	}
	p.began = time.Now()
	return true
}

func (p *probe) writeAndRead(ctx context.Context, value string) {
	start := time.Now()
	put, err := p.client.Put(ctx, probePath, []byte(value), client.PutOptions{})
	written := time.Now()
	var got client.Secret
	if err == nil {
		got, err = p.client.Get(ctx, probePath)
	}
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Time{}
	p.done++
	if err != nil {
		p.failed++
		p.lastFail = err
	} else if got.Version < put.GetVersion() { // a second page's probe may have put a later one
		p.stale++
	}
	p.samples = append(p.samples, sample{at: now, write: written.Sub(start), read: now.Sub(written), failed: err != nil})
	p.samples = slices.DeleteFunc(p.samples, func(s sample) bool { return now.Sub(s.at) > probeKept })
}

// note marks in the chart what happened to a node.
func (p *probe) note(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events = slices.DeleteFunc(p.events, func(e event) bool { return time.Since(e.At) > probeKept })
	p.events = append(p.events, event{time.Now(), text})
}

package overload

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbeOfAnIdleProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewProbe()
		time.Sleep(time.Minute)
		before := p.ShortOfCPU()
		go p.Run(t.Context())
		time.Sleep(time.Minute)
		if before || p.ShortOfCPU() || p.Waited() != 0 {
			t.Errorf("short before it ran: %t, and afterwards: %t, having waited %s", before, p.ShortOfCPU(), p.Waited())
		}
	})
}

// TestProbeBehindALongQueue: Go lets each of those goroutines run for 10 ms.
func TestProbeBehindALongQueue(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	p := NewProbe()
	running.Go(func() { p.Run(ctx) })
	for range 16 * runtime.GOMAXPROCS(0) {
		running.Go(func() {
			for ctx.Err() == nil && p.Waited() == 0 {
				continue
			}
		})
	}
	for ctx.Err() == nil && p.Waited() == 0 {
		runtime.Gosched()
	}
	if shortUntil := time.Duration(p.shortUntil.Load()); p.Waited() < longWait || shortUntil < shortageLasts {
		t.Errorf("it waited %s, and is short until %s", p.Waited(), shortUntil)
	}
}

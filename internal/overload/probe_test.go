package overload

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbeOfAnIdleProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewProbe()
		time.Sleep(time.Minute)
		before := p.ShortOfCPU()
		go p.Run(t.Context(), func(took time.Duration) { t.Errorf("it waited %s", took) })
		time.Sleep(time.Minute)
		if before || p.ShortOfCPU() {
			t.Errorf("short before it ran: %t, and afterwards: %t", before, p.ShortOfCPU())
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
	var waited atomic.Int64
	running.Go(func() { p.Run(ctx, func(took time.Duration) { waited.Store(int64(took)) }) })
	for range 16 * runtime.GOMAXPROCS(0) {
		running.Go(func() {
			for ctx.Err() == nil && waited.Load() == 0 {
				continue
			}
		})
	}
	for ctx.Err() == nil && waited.Load() == 0 {
		runtime.Gosched()
	}
	if shortUntil := time.Duration(p.shortUntil.Load()); time.Duration(waited.Load()) < longWait || shortUntil < shortageLasts {
		t.Errorf("it waited %s, and is short until %s", time.Duration(waited.Load()), shortUntil)
	}
}

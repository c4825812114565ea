package api

import (
	"sync"
	"time"
)

// workerIdle is how long a goroutine waits for another call.
const workerIdle = time.Second

// workers runs calls on goroutines that have finished another, because a new goroutine has to grow its stack twice for a call.
type workers struct {
	calls   chan func()
	running sync.WaitGroup
}

func newWorkers() *workers { return &workers{calls: make(chan func())} }

// do never waits: it starts a goroutine if none is idle.
func (w *workers) do(call func()) {
	select {
	case w.calls <- call:
	default:
		w.running.Go(func() { w.work(call) })
	}
}

func (w *workers) work(call func()) {
	idle := time.NewTimer(workerIdle)
	for call != nil {
		call()
		idle.Reset(workerIdle)
		select {
		case call = <-w.calls:
		case <-idle.C:
			return
		}
	}
}

// stop ends the goroutines and waits for them. No call of do may follow.
func (w *workers) stop() {
	close(w.calls)
	w.running.Wait()
}

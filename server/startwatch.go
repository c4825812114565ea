package server

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// slowStart is how long a start may take before the node logs which step it is in.
const slowStart = 10 * time.Second

// startWatch tells an operator where a slow start is stuck. It logs each step at most once.
type startWatch struct {
	step    atomic.Pointer[string]
	stopped chan struct{}
	running sync.WaitGroup
}

// watchStart watches until stop is called.
func watchStart(log *slog.Logger) *startWatch {
	w := &startWatch{stopped: make(chan struct{})}
	w.running.Go(func() {
		began, tick := time.Now(), time.NewTicker(slowStart)
		defer tick.Stop()
		var logged *string
		for {
			select {
			case <-w.stopped:
				return
			case <-tick.C:
				if step := w.step.Load(); step != logged {
					log.Warn("this node is still starting", "step", *step, "elapsed", time.Since(began).Round(time.Second).String())
					logged = step
				}
			}
		}
	})
	return w
}

// enter names the step that begins now.
func (w *startWatch) enter(step string) { w.step.Store(&step) }

func (w *startWatch) stop() {
	close(w.stopped)
	w.running.Wait()
}

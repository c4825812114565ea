package raftlog

import (
	"fmt"
	"time"
)

// watchdog reports a disk that fails or hangs, so that the node ends. No entry commits without the
// leader's write, and raft lets a leader whose disk hangs keep leading
// (hashicorp/raft#503).
type watchdog struct {
	hang   time.Duration // how long a write may take
	failed func(error)
}

// watch runs a write to the log, and calls failed if it fails or hangs. It waits in two halves. If the whole process is suspended, as
// on a sleeping laptop, only one half expires on waking, and the write still has the other.
func (w watchdog) watch(what string, write func() error) error {
	ended := make(chan struct{})
	defer close(ended)
	timer := time.AfterFunc(w.hang/2, func() {
		select {
		case <-ended:
		case <-time.After(w.hang / 2):
			w.failed(fmt.Errorf("%w: a %s took longer than %s", ErrDisk, what, w.hang))
		}
	})
	defer timer.Stop()
	if err := write(); err != nil {
		err = fmt.Errorf("%w: %s: %w", ErrDisk, what, err)
		w.failed(err)
		return err
	}
	return nil
}

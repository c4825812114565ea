package store

import (
	"errors"
	"sync"
	"syscall"

	"github.com/hexrdev/hexrd/fsm"
)

// broken signals that the database can't write, or can't read one of its files. Pebble would retry for ever, so without this signal a
// caller of flush would never return.
type broken struct {
	done chan struct{}
	once sync.Once
	err  error
}

func (b *broken) isSet() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

// noteError receives Pebble's background errors and reports of damaged tables. An error of the operating system means that nothing
// becomes durable any more. That, or corruption, marks the store as broken. Other errors are only logged.
func (s *Store) noteError(err error) {
	var errno syscall.Errno
	if !errors.As(err, &errno) && !errors.Is(err, fsm.ErrCorrupt) {
		s.log.Error("the store's database reported an error; check the disk")
		return
	}
	s.broken.once.Do(func() {
		s.broken.err = err
		close(s.broken.done)
		if s.cfg.Failed != nil {
			s.cfg.Failed(err)
		}
	})
}

// flush makes what was applied durable, or says why it can't. The caller holds apply or mu.
func (s *Store) flush() error {
	if s.db == nil {
		return ErrClosed
	}
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case <-s.broken.done:
		return s.broken.err
	}
}

package store

import (
	"errors"
	"sync"
	"syscall"
)

// broken signals that the database can't write. Pebble would retry forever, so without this signal a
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

// noteError receives Pebble's background errors, except for bad blocks. An error of the operating system means that nothing becomes
// durable any more, and marks the store as broken. Other errors are only logged.
func (s *Store) noteError(err error) {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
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

package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/hexrdev/hexrd/fsm"
)

var (
	errCompactionFailed = fmt.Errorf("%w: a compaction has failed", fsm.ErrCorrupt)
	errReplaced         = errors.New("a snapshot has replaced the store")
)

// opened is the database that a store had at one moment. It lets slow work release the store's lock between its steps.
type opened struct {
	store      *Store
	db         *pebble.DB
	background *background
}

// opened needs apply or mu.
func (s *Store) opened() opened { return opened{s, s.db, s.background} }

// use calls fn while Restore and Close wait, unless one of them has closed the database.
func (o opened) use(fn func() error) error {
	o.store.mu.RLock()
	defer o.store.mu.RUnlock()
	switch o.store.db {
	case nil:
		return ErrClosed
	case o.db:
		return fn()
	}
	return errReplaced
}

// compactEach compacts key ranges. It continues past those that a bad block keeps it from, and then returns errCompactionFailed.
func (o opened) compactEach(ctx context.Context, ranges []pebble.KeyRange) (failed error) {
	for _, r := range ranges {
		err := o.compact(ctx, r)
		if errors.Is(err, errCompactionFailed) { // the failure may have been another compaction's, which Pebble now avoids
			err = o.compact(ctx, r)
		}
		if errors.Is(err, errCompactionFailed) {
			failed = err
		} else if err != nil {
			return err
		}
	}
	return failed
}

// compact gives up when any compaction fails. Pebble prefers its own, so this one would wait forever behind one that keeps failing.
func (o opened) compact(ctx context.Context, r pebble.KeyRange) error {
	working := o.background.scheduler.awaitPause(ctx)
	if o.store.broken.isSet() {
		return o.store.broken.err
	}
	try, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(working, cancel)()
	return o.use(func() error {
		err := o.db.Compact(try, r.Start, r.End, false)
		if err != nil && ctx.Err() == nil && working.Err() != nil {
			return errCompactionFailed
		}
		return damaged(err)
	})
}

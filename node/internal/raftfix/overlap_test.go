package raftfix

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// Package node tests the same rules with whole nodes. These tests pin the order of events.

// gatedStorage lets the write of entry 1 wait for a function that decides its result.
type gatedStorage struct {
	*raft.InmemStore
	result chan func() error
}

func (gatedStorage) IsMonotonic() bool { return true }

func (s gatedStorage) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

func (s gatedStorage) StoreLogs(entries []*raft.Log) error {
	if entries[0].Index == 1 {
		if err := (<-s.result)(); err != nil {
			return err
		}
	}
	return s.InmemStore.StoreLogs(entries)
}

func leadersLog() (*overlapLog, chan<- func() error) {
	disk := gatedStorage{raft.NewInmemStore(), make(chan func() error)}
	return &overlapLog{storage: disk, commitNeedsFollower: func() bool { return true }, logger: silent}, disk.result
}

func succeed() error { return nil }

// startBlocked runs a call that must block.
func startBlocked(t *testing.T, name string, call func() error) <-chan error {
	t.Helper()
	returned := make(chan error, 1)
	go func() { returned <- call() }()
	if synctest.Wait(); len(returned) > 0 {
		t.Errorf("%s did not wait for the disk", name)
	}
	return returned
}

// startWaiters appends entry 1, and starts every call that must wait for it.
func startWaiters(t *testing.T, l *overlapLog) map[string]<-chan error {
	t.Helper()
	if err := l.StoreLog(&raft.Log{Index: 1}); err != nil {
		t.Fatal(err)
	}
	waiters := map[string]<-chan error{}
	for name, call := range map[string]func() error{
		"a follower's success": func() error { return l.awaitDurable(1) },
		"an append":            func() error { return l.StoreLog(&raft.Log{Index: 2}) },
		"a deletion":           func() error { return l.DeleteRange(1, 1) },
		"a term":               func() error { return l.SetUint64([]byte("term"), 2) },
		"the last index":       func() error { _, err := l.LastIndex(); return err },
	} {
		waiters[name] = startBlocked(t, name, call)
	}
	return waiters
}

func TestCallsWaitForThePendingEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, result := leadersLog()
		waiters := startWaiters(t, l)
		if err := errors.Join(l.awaitDurable(0), l.GetLog(1, new(raft.Log))); err != nil { // these must not wait
			t.Error(err)
		}
		result <- succeed
		for name, returned := range waiters {
			if err := <-returned; err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

func TestFailedWriteFailsTheNodeFirst(t *testing.T) {
	for _, failure := range []func() error{func() error { return errors.New("no key") }, func() error { panic("a bug") }} {
		synctest.Test(t, func(t *testing.T) {
			l, result := leadersLog()
			failed, halted := make(chan error), make(chan error, 1)
			l.fail, l.halt = func(err error) { failed <- err }, func(err error) { halted <- err }
			waiters := startWaiters(t, l)
			result <- failure
			synctest.Wait()
			for name, returned := range waiters {
				if len(returned) > 0 {
					t.Errorf("%s returned before the node had failed", name)
				}
			}
			cause := <-failed
			for name, returned := range waiters {
				if err := <-returned; !errors.Is(err, cause) {
					t.Errorf("%s: %v", name, err)
				}
			}
			if len(halted) == 0 {
				t.Error("storing a term did not halt")
			}
			if l.awaitDurable(1) == nil {
				t.Error("the failure was forgotten")
			}
		})
	}
}

func TestOnlySingleCommandsOverlap(t *testing.T) {
	for name, entries := range map[string][]*raft.Log{
		"a configuration":      {{Index: 1, Type: raft.LogConfiguration}},
		"a term's first entry": {{Index: 1, Type: raft.LogNoop}},
		"two commands":         {{Index: 1}, {Index: 2}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, result := leadersLog()
			returned := startBlocked(t, name, func() error { return l.StoreLogs(entries) })
			result <- succeed
			if err := <-returned; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestPipelineIsRefused(t *testing.T) {
	leader, follower := transport{NetworkTransport: loopbackTransport(t)}, loopbackTransport(t)
	if _, err := leader.AppendEntriesPipeline("n2", follower.LocalAddr()); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("a follower's success can bypass AppendEntries: %v", err)
	}
}

package store

import (
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/seal"
)

// Short names for what nearly every line of these tests has.
const (
	td          = fsmtest.TrustDomain
	mainID      = fsmtest.Main
	researID    = fsmtest.Researcher
	writerID    = fsmtest.Writer
	otherID     = fsmtest.OtherAgent
	foreign     = fsmtest.OtherTenant
	provID      = fsmtest.Provisioner
	operID      = fsmtest.Operator
	nodeID      = fsmtest.Node
	agentScope  = fsmtest.AgentScope
	researScope = fsmtest.ResearcherScope
	tenantScope = fsmtest.TenantScope

	ok    = fsmpb.Outcome_OUTCOME_GRANTED
	none  = fsmpb.Outcome_OUTCOME_NOT_FOUND
	clash = fsmpb.Outcome_OUTCOME_CONFLICT
	again = fsmpb.Outcome_OUTCOME_REPLAYED
	full  = fsmpb.Outcome_OUTCOME_QUOTA

	value   = fsmpb.Key_KIND_VALUE
	storage = fsmpb.Key_KIND_STORAGE
)

var put, get, del, destroy = fsmtest.Put, fsmtest.Get, fsmtest.Delete, fsmtest.Destroy

// bench applies accesses to a store on disk.
type bench struct {
	*fsmtest.Bench
	store *Store
}

func newBench(t testing.TB) *bench {
	t.Helper()
	b := &bench{}
	b.Bench = fsmtest.New(t, func(keys *seal.Keyring) fsmtest.Machine {
		b.store = openStore(t, Config{Dir: t.TempDir(), Keys: keys})
		return b.store
	})
	t.Cleanup(func() { _ = b.store.Close() })
	return b
}

func newCluster(t testing.TB) *bench {
	t.Helper()
	b := newBench(t)
	b.Begin()
	return b
}

// keyCluster is a cluster whose log knows the keyring, with members n1 and n2.
func keyCluster(t testing.TB) *bench {
	t.Helper()
	b := newBench(t)
	b.BeginWithKeys()
	return b
}

func openStore(t testing.TB, c Config) *Store {
	t.Helper()
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// reopen opens the store again, with nothing in memory; change may alter its configuration.
func (b *bench) reopen(change func(*Config)) {
	b.T.Helper()
	if err := b.store.Close(); err != nil {
		b.T.Fatal(err)
	}
	c := b.store.cfg
	if change != nil {
		change(&c)
	}
	b.store = openStore(b.T, c)
	b.Machine = b.store
}

// checkpoint copies the store into dir, and says what the copy holds.
func (b *bench) checkpoint(dir string) CheckpointMeta {
	b.T.Helper()
	if err := b.store.Checkpoint(dir); err != nil {
		b.T.Fatal(err)
	}
	meta, err := Inspect(dir, b.store.codec.keys)
	if err != nil {
		b.T.Fatal(err)
	}
	return meta
}

// restore replaces the store by a checkpoint of itself.
func (b *bench) restore() CheckpointMeta {
	b.T.Helper()
	dir := b.T.TempDir() + "/checkpoint"
	meta := b.checkpoint(dir)
	if err := b.store.Restore(dir); err != nil {
		b.T.Fatal(err)
	}
	return meta
}

// list reads a page of secrets.
func (b *bench) list(q fsm.ListQuery) (page fsm.ListPage, err error) {
	q.TrustDomain = td
	err = b.Read(func(r fsm.Rows) (err error) {
		page, err = fsm.List(b.T.Context(), r, q)
		return err
	})
	return page, err
}

// openMemory is a database that is not a store's, on a file system in memory.
func openMemory(t rapid.TB, fs vfs.FS) *pebble.DB {
	db, err := pebble.Open("", &pebble.Options{FS: fs, DisableWAL: true, Logger: quiet.Library{
		Log: slog.New(slog.DiscardHandler), Info: quiet.Never, Warn: quiet.Never, Error: quiet.Never,
	}})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

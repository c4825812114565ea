package store

import (
	"encoding/binary"
	"maps"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

// TestImportDerivesTheSameRows: importing the records of a store gives the rows that its operations had derived from them.
func TestImportDerivesTheSameRows(t *testing.T) {
	b := newCluster(t)
	b.Set("undelete_window", "2h")
	for _, scope := range []string{fsmtest.AgentScope, fsmtest.ResearcherScope} {
		for _, path := range []string{"plain", "deleted", "purged", "destroyed", "rotated", "staged", "scheduled", "overdue"} {
			for range 2 {
				a := fsmtest.Put(path, scope, "value")
				sealed, err := b.Keys.SealValue(seal.ValueContext{}, seal.NewPlaintext([]byte("value")))
				if err != nil {
					t.Fatal(err)
				}
				a.GetPut().Sealed, a.GetPut().Labels = sealed, map[string]string{"of": path}
				b.One(fsmtest.Main, a, ok)
			}
		}
		for _, a := range []*fsmpb.Access{
			fsmtest.Delete("deleted", scope), fsmtest.Destroy("purged", scope, 0), fsmtest.Destroy("destroyed", scope, 1),
			fsmtest.Begin("rotated", scope, time.Minute), fsmtest.Stage("rotated", scope, 1, "new"), fsmtest.Commit("rotated", scope, 1, 3),
			fsmtest.Begin("staged", scope, time.Minute), fsmtest.Stage("staged", scope, 1, "new"),
			fsmtest.Schedule("scheduled", scope, time.Hour), fsmtest.Schedule("overdue", scope, time.Second),
		} {
			b.One(fsmtest.Main, a, ok)
		}
	}
	b.Now += int64(time.Minute)
	b.One(fsmtest.Node, fsmtest.Sweep(), ok)

	imported := openStore(t, Config{Dir: t.TempDir(), Keys: b.Keys})
	defer func() { _ = imported.Close() }()
	first := fsm.Import{First: fsm.ReadEntry(b.FirstEntry()).GetAccesses()[0], Settings: map[string]string{"undelete_window": "2h"}}
	for _, part := range []fsm.Import{first, {Secrets: secretsOf(t, b.store)}} {
		if err := imported.Import(2, 1, part); err != nil {
			t.Fatal(err)
		}
	}
	for _, table := range []fsm.Table{
		fsm.TableHead, fsm.TableValue, fsm.TableLabels, fsm.TableSiblings, fsm.TableDirectory, fsm.TableUsage, fsm.TableExpiry, fsm.TableSettings,
	} {
		if want, got := rowsOf(t, b.store, table), rowsOf(t, imported, table); len(want) == 0 || !maps.Equal(got, want) {
			t.Errorf("table %c: %d rows differ from the original %d", table, len(got), len(want))
		}
	}
	if want, got := b.State(), imported.State(); got.Overdue != 2 || len(got.Uses) != 1 || !proto.Equal(got.Uses[0], want.Uses[0]) {
		t.Errorf("%d overdue, key uses %v; want 2 and %v", got.Overdue, got.Uses, want.Uses)
	}
	if imported.Import(2, 1, fsm.Import{Secrets: secretsOf(t, b.store)}) == nil {
		t.Error("secrets were imported twice")
	}
}

func rowsOf(t *testing.T, s *Store, table fsm.Table) map[string]string {
	r, rows := reader{s.db, s.codec}, map[string]string{}
	if err := r.scan(tableBounds(table), func(it *pebble.Iterator) (bool, error) {
		row, err := r.raw(it.Key())
		rows[string(it.Key()[1:])] = string(row)
		return true, err
	}); err != nil {
		t.Fatal(err)
	}
	return rows
}

func secretsOf(t *testing.T, s *Store) (secrets []fsm.ImportedSecret) {
	read := func(row string, m proto.Message) {
		if err := decode([]byte(row), m); err != nil {
			t.Fatal(err)
		}
	}
	values, labels := rowsOf(t, s, fsm.TableValue), rowsOf(t, s, fsm.TableLabels)
	for record, row := range rowsOf(t, s, fsm.TableHead) {
		secret := fsm.ImportedSecret{Head: &fsmpb.Head{}, Values: map[uint64]fsm.ImportedValue{}}
		read(row, secret.Head)
		for _, v := range secret.Head.GetVersions() {
			key := binary.BigEndian.AppendUint64([]byte(record), v.GetVersion())
			value, label := &fsmpb.Value{}, &fsmpb.Labels{}
			read(values[string(key)], value)
			read(labels[string(key)], label)
			secret.Values[v.GetVersion()] = fsm.ImportedValue{Sealed: value.GetSealed(), RequestID: value.GetRequestId(), Labels: label.GetLabels()}
		}
		secrets = append(secrets, secret)
	}
	return secrets
}

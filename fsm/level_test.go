package fsm_test

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func raise(level, joins uint32) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level, Joins: joins}}}
}

func stageWithLabels(labels map[string]string) *fsmpb.Access {
	a := stage("k", agentScope, 1, "v2")
	a.GetRotateStage().Labels = labels
	return a
}

func commitWithGrace(grace time.Duration) *fsmpb.Access {
	a := commit("k", agentScope, 1, 2)
	a.GetRotateCommit().Grace = proto.Int64(int64(grace))
	return a
}

// TestEverythingNewHasALevel fails for a field, operation, setting or enum value that level 0 lacks and fsm/level.go does not
// list. testdata/level_0.golden has a line for each message and enum of 0.1.0, and never changes.
func TestEverythingNewHasALevel(t *testing.T) {
	text, err := os.ReadFile("testdata/level_0.golden")
	if err != nil {
		t.Fatal(err)
	}
	released := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		released["hexr.fsm.v1."+words[0]] = words[1:]
	}
	unused := maps.Clone(fsm.Levels)
	for _, file := range []protoreflect.FileDescriptor{fsmpb.File_fsm_fsmpb_entry_proto, fsmpb.File_fsm_fsmpb_ops_proto, fsmpb.File_fsm_fsmpb_state_proto, fsmpb.File_fsm_fsmpb_login_proto} {
		for _, d := range fieldsAndValues(file.Messages(), file.Enums()) {
			level, listed := fsm.Levels[d.FullName()]
			if old := slices.Contains(released[string(d.Parent().FullName())], string(d.Name())); old == listed || level > fsm.MaxLevel() {
				t.Errorf("%s: in level 0: %t; listed in fsm/level.go: %t, with level %d", d.FullName(), old, listed, level)
			}
			delete(unused, d.FullName())
		}
	}
	if len(unused) > 0 {
		t.Errorf("fsm/level.go lists names that don't exist: %v", unused)
	}
}

func fieldsAndValues(messages protoreflect.MessageDescriptors, enums protoreflect.EnumDescriptors) (all []protoreflect.Descriptor) {
	for i := range enums.Len() {
		for j := range enums.Get(i).Values().Len() {
			all = append(all, enums.Get(i).Values().Get(j))
		}
	}
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			for j := range m.Fields().Len() {
				all = append(all, m.Fields().Get(j))
			}
			all = append(all, fieldsAndValues(m.Messages(), m.Enums())...)
		}
	}
	return all
}

// TestSettingsAndEnumValuesAreGated: they are no new fields of an access, so an old node would decode them and decide otherwise.
func TestSettingsAndEnumValuesAreGated(t *testing.T) {
	for name, a := range map[protoreflect.FullName]*fsmpb.Access{
		"hexr.fsm.v1.Settings.issuer":  {Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "issuer"}}},
		"hexr.fsm.v1.Key.KIND_STORAGE": keyAdd(storage, 7),
	} {
		before := fsm.LevelOf(a)
		fsm.Levels[name] = 5
		after := fsm.LevelOf(a)
		delete(fsm.Levels, name)
		if before != 0 || after != 5 {
			t.Errorf("%s needs level %d, and %d once it is listed", name, before, after)
		}
	}
}

func TestLevelKeepsAccessesOutOfTheLog(t *testing.T) {
	for name, a := range map[string]*fsmpb.Access{
		"labels": stageWithLabels(map[string]string{"a": "b"}), "a grace": commitWithGrace(time.Minute), "a grace of 0": commitWithGrace(0),
		"an exchange": putAs(other, exchanged(clientCredentials)), "a database": putAs(other, postgres("app")), "a connection": connect("app"),
		"an object": putAs(object, nil), "a renewal": renewBegin(agentScope, 1), "a renewed grant": renewCommit(agentScope, 1, "v"),
		"kept labels": putKeepingLabels(), "a kept binding": destroyKeepingBinding(),
		"a new Vault token": vaultToken(1, 0), "a Vault token": withToken(nil, get("k", "", 0)),
		"vault_api": {Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "vault_api", Value: "false"}}},
	} {
		b := newCluster(t)
		a = b.Access(mainID, a)
		if err := b.State().Validate(a); !errors.Is(err, fsm.ErrInvalidAccess) {
			t.Errorf("the leader accepts %s at level 0: %v", name, err)
		}
		if _, err := fsm.Decode(b.Entry(a), b.State()); err == nil {
			t.Errorf("a node applies %s at level 0", name)
		}
		b.All(ok, b.Access(operID, raise(1, 1)))
		if err := b.State().Validate(a); err != nil {
			t.Errorf("%s at level 1: %v", name, err)
		}
	}
}

func TestRaiseLevel(t *testing.T) {
	b := newCluster(t)
	for name, a := range map[string]*fsmpb.Access{"before a join": raise(1, 0), "beyond this version": raise(fsm.MaxLevel()+1, 1)} {
		if err := b.State().Validate(b.Access(operID, a)); !errors.Is(err, fsm.ErrInvalidAccess) {
			t.Errorf("a raise %s: %v", name, err)
		}
	}
	if _, err := fsm.Decode(b.Entry(b.Access(operID, raise(fsm.MaxLevel()+1, 1))), b.State()); !errors.Is(err, fsm.ErrUnknownFormat) {
		t.Errorf("a node follows its cluster to a level that it does not support: %v", err)
	}
	b.One(mainID, raise(1, 1), no)
	if b.State().Level != 0 {
		t.Fatal("an agent raised the level")
	}
	b.One(operID, raise(1, 1), ok)
	if row := b.Machine.(*fsmtest.Model).Last; row.Operation != audit.OpSettingsSet || row.Detail != "feature_level=1" {
		t.Errorf("audit row: %+v", row)
	}
	b.One(operID, raise(0, 1), ok)
	if b.State().Level != 1 {
		t.Errorf("the level is %d", b.State().Level)
	}
}

func TestRotationWithLabelsAndGrace(t *testing.T) {
	for _, grace := range []time.Duration{0, time.Minute} {
		b := newCluster(t)
		b.One(operID, raise(1, 1), ok)
		first := put("k", agentScope, "v1")
		first.GetPut().Labels = map[string]string{"old": "1"}
		b.One(mainID, first, ok)
		b.One(mainID, begin("k", agentScope, time.Minute), ok)
		labels := map[string]string{"new": "2"}
		b.One(mainID, stageWithLabels(labels), ok)
		if until := b.One(mainID, commitWithGrace(grace), ok).GetRotation().GetPreviousUntil(); until != b.Now+int64(grace) {
			t.Errorf("a grace of %v ends after %v", grace, time.Duration(until-b.Now))
		}
		if got := b.One(mainID, get("k", "", 0), ok).GetSecret().GetLabels(); !maps.Equal(got, labels) {
			t.Errorf("labels: %v", got)
		}
		for _, bad := range []*fsmpb.Access{commitWithGrace(-1), stageWithLabels(map[string]string{"": "x"})} {
			if err := b.State().Validate(b.Access(mainID, bad)); !errors.Is(err, fsm.ErrInvalidAccess) {
				t.Errorf("%v: %v", bad.GetOp(), err)
			}
		}
	}
}

func TestWhoInitializes(t *testing.T) {
	for _, c := range []struct {
		caller string
		level  uint32
		want   fsmpb.Outcome
	}{{operID, 0, ok}, {operID, 1, ok}, {nodeID, 0, wrong}, {nodeID, 1, ok}, {nodeNamed("n2"), 1, wrong}, {mainID, 1, wrong}} {
		b := newBench(t)
		b.One(c.caller, &fsmpb.Access{Op: &fsmpb.Access_Bootstrap{Bootstrap: &fsmpb.Bootstrap{
			TrustDomain: td, Level: c.level, Member: &fsmpb.Member{Id: "n1", Address: "127.0.0.1:1", AuditKey: make([]byte, 32)},
		}}}, c.want)
		if c.want == ok && b.State().Level != c.level {
			t.Errorf("a cluster that starts at level %d is at %d", c.level, b.State().Level)
		}
	}
}

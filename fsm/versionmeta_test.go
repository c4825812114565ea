package fsm_test

import (
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// fate is what becomes of a field of a version's metadata in a new version that is based on it.
type fate string

const (
	carried  fate = "carried"
	cleared  fate = "cleared"
	replaced fate = "replaced"
	excluded fate = "unset in both" // the operation never starts from a version that has the field
)

var fates = map[protoreflect.Name]struct{ rollback, rotation fate }{
	"version":        {replaced, replaced},
	"created_at":     {replaced, replaced},
	"size":           {carried, replaced},
	"value_key":      {carried, replaced},
	"labelled":       {carried, carried},
	"brokered":       {carried, carried},
	"expires_at":     {carried, cleared},
	"canary":         {carried, cleared},
	"object":         {carried, cleared},
	"role":           {carried, excluded},
	"binding_digest": {cleared, cleared},
	"put_expires_at": {cleared, cleared},
	"pending":        {excluded, excluded},
	"destroyed":      {excluded, excluded},
	"deleted_at":     {excluded, excluded},
	"withdrawn":      {excluded, excluded},
}

// TestEveryVersionFieldIsCarriedOrReset fails for a new field of VersionMeta until it has a line in fates, and a put below sets it.
func TestEveryVersionFieldIsCarriedOrReset(t *testing.T) {
	object := putAs(fsmpb.Form_FORM_OBJECT, nil)
	p := object.GetPut()
	p.Labels, p.Ttl, p.Canary = map[string]string{"a": "b"}, int64(time.Hour), fsmpb.Canary_CANARY_REFUSE
	var rollbacks, rotations []versionPair
	for _, first := range []*fsmpb.Access{object, bind("k", agentScope, "real", bound("api.example", "")), putRole("k", agentScope, awsRole("sts.amazonaws.com"))} {
		b := levelTwo(t)
		b.One(operID, raise(3, 1), ok)
		first.GetPut().Sealed = sealedUnderNewKey(t)
		b.One(provID, first, ok)
		b.Now += int64(time.Minute)
		if first.GetPut().GetRole() != nil {
			b.One(provID, begin("k", agentScope, time.Minute), fsmpb.Outcome_OUTCOME_CLOUD_ROLE)
			b.One(provID, put("k", agentScope, "next value"), ok)
		} else {
			next := stage("k", agentScope, 1, "next value")
			next.GetRotateStage().Sealed = sealedUnderNewKey(t)
			for _, a := range []*fsmpb.Access{begin("k", agentScope, time.Minute), next, commitWithGrace(2 * time.Hour)} {
				b.One(provID, a, ok)
			}
			rotations = append(rotations, b.firstAndCurrent())
		}
		b.One(provID, rollback(1), ok)
		pair := b.firstAndCurrent()
		if pair.from.PutExpiresAt != nil { // the grace period is not the version's own expiry
			pair.from.ExpiresAt = pair.from.GetPutExpiresAt()
		}
		rollbacks = append(rollbacks, pair)
	}
	fields := (&fsmpb.VersionMeta{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		want, decided := fates[field.Name()]
		if !decided {
			t.Errorf("decide what a rollback and a rotation do with %s, and add it to fates", field.Name())
			continue
		}
		wantFate(t, "rollback", rollbacks, field, want.rollback)
		wantFate(t, "rotation", rotations, field, want.rotation)
	}
}

type versionPair struct{ from, to *fsmpb.VersionMeta }

func wantFate(t *testing.T, operation string, pairs []versionPair, field protoreflect.FieldDescriptor, want fate) {
	t.Helper()
	got := excluded
	for _, pair := range pairs {
		switch from, to := pair.from.ProtoReflect(), pair.to.ProtoReflect(); {
		case !from.Has(field) && !to.Has(field):
			continue
		case !to.Has(field):
			got = cleared
		case from.Get(field).Equal(to.Get(field)):
			got = carried
		default:
			got = replaced
		}
		if got != want {
			break
		}
	}
	if got != want {
		t.Errorf("after a %s, %s is %s, want %s", operation, field.Name(), got, want)
	}
}

// firstAndCurrent returns the stored metadata of two versions of the secret "k".
func (b bench) firstAndCurrent() versionPair {
	b.T.Helper()
	head := b.head()
	return versionPair{head.GetVersions()[0], fsm.CurrentVersion(head)}
}

// head returns the stored head of the secret "k".
func (b bench) head() *fsmpb.Head {
	b.T.Helper()
	scope, err := fsm.ParseScope(fsm.Caller{TrustDomain: td}, agentScope)
	if err != nil {
		b.T.Fatal(err)
	}
	key, head := fsm.RecordKey(b.Keys, scope, "k"), &fsmpb.Head{}
	if err := b.Read(func(r fsm.Rows) error {
		r.Get(fsm.TableHead, key[:], head)
		return nil
	}); err != nil {
		b.T.Fatal(err)
	}
	return head
}

func sealedUnderNewKey(t *testing.T) []byte {
	t.Helper()
	keys := newBench(t).Keys
	sealed, err := keys.SealValue(seal.ValueContext{Cluster: keys.ClusterID()}, seal.NewPlaintext([]byte("value")))
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

package keyring_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// keys is a cluster whose keys are looked at and rotated.
type keys struct {
	*testcluster.Cluster
	t *testing.T
}

func start(t *testing.T, configure ...func(id string, c *server.Config)) keys {
	t.Helper()
	return keys{testcluster.Start(t, 3, configure...), t}
}

// key is how the cluster sees a key now.
func (f keys) key(id string) *hexrv1.Key {
	f.t.Helper()
	keys, err := f.Operator.KeysStatus(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	i := slices.IndexFunc(keys, func(k *hexrv1.Key) bool { return k.GetId() == id })
	if i < 0 {
		f.t.Fatalf("no key %s in %v", id, keys)
	}
	return keys[i]
}

func (f keys) active(kind string) *hexrv1.Key {
	f.t.Helper()
	keys, err := f.Operator.KeysStatus(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	for _, k := range keys {
		if k.GetKind() == kind && k.GetState() == "active" {
			return k
		}
	}
	f.t.Fatalf("no active %s key in %v", kind, keys)
	return nil
}

func (f keys) rotate(kind string) *hexrv1.Key {
	f.t.Helper()
	keys, err := f.Operator.RotateKeys(f.t.Context(), kind)
	if err != nil || len(keys) != 1 {
		f.t.Fatal(keys, err)
	}
	return keys[0]
}

// TestRotationOfValueKeys: the new key is on all members before it seals, every
// version moves under it, what it opens stays the same, and the old one retires.
func TestRotationOfValueKeys(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := start(t)
	bot := f.Client("/agent/acme/bot/main")
	const secrets = 40
	for i := range secrets {
		if _, err := bot.Put(t.Context(), fmt.Sprintf("k%d", i), []byte(fmt.Sprintf("v%d", i)), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	old := f.active("value")
	if old.GetVersions() != secrets {
		t.Errorf("%d versions are under the first key", old.GetVersions())
	}
	testcluster.Until(t, "all members to hold the first key", func() bool { return len(f.key(old.GetId()).GetHeldBy()) == 3 })
	elections := testcluster.CountElections(t, f.Operator)
	k := f.rotate("value")
	testcluster.Until(t, "the new key to be active", func() bool { return f.key(k.GetId()).GetState() == "active" })
	testcluster.Until(t, "the old key to retire", func() bool { return f.key(old.GetId()).GetState() == "retired" })
	now := f.key(k.GetId())
	if now.GetVersions() != secrets || !slices.Equal(now.GetHeldBy(), []string{"n1", "n2", "n3"}) {
		t.Errorf("after the rotation: %v", now)
	}
	for _, id := range []string{"n1", "n2", "n3"} {
		one := f.Client("/agent/acme/bot/main", id)
		for i := range secrets {
			s, err := one.Get(t.Context(), fmt.Sprintf("k%d", i))
			if err != nil || s.Text() != fmt.Sprintf("v%d", i) || s.Version != 1 {
				t.Fatalf("get through %s: %v", id, err)
			}
		}
	}
	if _, err := bot.Put(t.Context(), "after", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "a put under the new key", func() bool { return f.key(k.GetId()).GetVersions() == secrets+1 })

	// The audit: one add, a report and a release for each member that did not make
	// it, one activation.
	released := map[string]int{}
	for _, r := range f.Granted("key.release") {
		if strings.HasSuffix(r.GetDetail(), "value "+k.GetId()) {
			released[r.GetDetail()]++
		}
	}
	if len(released) != 2 {
		t.Errorf("releases of the key: %v", released)
	}
	for detail, n := range released {
		if n > 1+elections() {
			t.Errorf("%d releases of %q", n, detail)
		}
	}
	if n := len(f.Granted("key.activate")); n != 1 {
		t.Errorf("%d activations", n)
	}
	if r := f.Granted("key.add"); len(r) != 1 || r[0].GetCaller() != "spiffe://hexr.cloud/hexr/operator/ann" {
		t.Errorf("rows of the rotation: %v", r)
	}
	done := uint64(0)
	for _, r := range f.Granted("key.rewrap") {
		done += r.GetVersion()
	}
	if done != secrets {
		t.Errorf("%d versions were rewrapped, by the audit", done)
	}
}

// TestRotationOfStorageKeys: rows are sealed anew on every node; the old key
// retires once the log and the snapshots have gone on, too; what was sealed with
// it opens after a restart.
func TestRotationOfStorageKeys(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := start(t, func(_ string, c *server.Config) {
		c.Snapshots.Entries, c.Snapshots.Trailing, c.Snapshots.Interval = 10, 3, 50*time.Millisecond
	})
	bot := f.Client("/agent/acme/bot/main")
	put := func(i int) {
		t.Helper()
		if _, err := bot.Put(t.Context(), fmt.Sprintf("k%d", i%50), []byte(fmt.Sprint(i)), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 50 {
		put(i)
	}
	old := f.active("storage")
	k := f.rotate("storage")
	testcluster.Until(t, "the new key to be active", func() bool { return f.key(k.GetId()).GetState() == "active" })
	i := 50
	testcluster.Until(t, "the old key to retire", func() bool {
		put(i)
		i++
		return f.key(old.GetId()).GetState() == "retired"
	})
	for _, id := range []string{"n1", "n2", "n3"} {
		f.Stop(id)
		f.StartNode(id)
	}
	for j := i - 50; j < i; j++ {
		if s, err := bot.Get(t.Context(), fmt.Sprintf("k%d", j%50)); err != nil || s.Text() != fmt.Sprint(j) {
			t.Fatalf("get after the rotation: %v", err)
		}
	}
}

// TestRotationWaitsForAMember: a rotation stays pending while a member is away,
// says for whom it waits, and goes on by itself when it is back or removed.
func TestRotationWaitsForAMember(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := start(t)
	f.Stop("n3")
	k := f.rotate("value")
	testcluster.Until(t, "the two others to hold the key", func() bool { return len(f.key(k.GetId()).GetHeldBy()) == 2 })
	if got := f.key(k.GetId()); got.GetState() != "pending" || !slices.Equal(got.GetWaitingFor(), []string{"n3"}) {
		t.Errorf("while n3 is away: %v", got)
	}
	if _, err := f.Operator.RotateKeys(t.Context(), "value"); err == nil {
		t.Error("a second rotation of the kind began")
	}
	f.StartNode("n3")
	testcluster.Until(t, "the key to be active", func() bool { return f.key(k.GetId()).GetState() == "active" })

	// With a removal in between, the removed node's key is not the one that comes.
	f.Stop("n3")
	second := f.rotate("value")
	testcluster.Until(t, "the two others to hold the key", func() bool { return len(f.key(second.GetId()).GetHeldBy()) == 2 })
	if err := f.Operator.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "another key to be active", func() bool {
		now := f.active("value")
		return now.GetId() != k.GetId() && now.GetId() != second.GetId()
	})
	if got := f.key(second.GetId()); got.GetState() != "abandoned" {
		t.Errorf("the key of before the removal: %v", got)
	}
}

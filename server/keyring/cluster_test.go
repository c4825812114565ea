package keyring_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestRemovedNodeGetsNothing asks, as a node that was removed, for all that
// members get.
func TestRemovedNodeGetsNothing(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := start(t)
	id := f.ID()
	n3 := f.Peers("/hexr/node/n3", id)
	value := f.active("value")
	var keyID uint32
	if _, err := parseHex(value.GetId(), &keyID); err != nil {
		t.Fatal(err)
	}
	if key, err := n3.Key(t.Context(), "n1", f.Config("n1").Bind, "value", keyID); err != nil || len(key) == 0 {
		t.Fatalf("a member gets no key: %v", err)
	}
	f.Stop("n3")
	if err := f.Operator.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	next := f.rotate("value")
	testcluster.Until(t, "the next key to be active", func() bool { return f.key(next.GetId()).GetState() == "active" })
	if _, err := parseHex(next.GetId(), &keyID); err != nil {
		t.Fatal(err)
	}
	token, err := f.Operator.CreateToken(t.Context(), "n3", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, to := range []string{"n1", "n2"} {
		addr := f.Config(to).Bind
		for name, try := range map[string]func() error{
			"key":     func() error { _, err := n3.Key(t.Context(), to, addr, "value", keyID); return err },
			"status":  func() error { _, err := n3.Status(t.Context(), to, addr); return err },
			"propose": func() error { _, err := n3.Propose(t.Context(), to, addr, nil); return err },
			"root":    func() error { _, err := n3.Root(t.Context(), to, addr, 1); return err },
			"sign":    func() error { _, err := n3.Sign(t.Context(), to, addr, &clusterpb.SignRequest{}); return err },
			"key use": func() error { _, err := n3.KeyUse(t.Context(), to, addr); return err },
			"removal": func() error { _, err := n3.CheckRemoval(t.Context(), to, addr, "n1"); return err },
			"change": func() error {
				return n3.Change(t.Context(), to, addr, &clusterpb.ChangeRequest{Kind: clusterpb.ChangeRequest_KIND_ADDRESS, Address: "127.0.0.1:3"})
			},
		} {
			if err := try(); !errors.Is(err, refusal.NotMember) {
				t.Errorf("%s of %s: %v", name, to, err)
			}
		}
		if err := n3.Enter(t.Context(), to, addr, &clusterpb.EnterRequest{Address: "127.0.0.1:3"}); !errors.Is(err, refusal.Denied) &&
			!errors.Is(err, refusal.NoLeader) {
			t.Errorf("enter at %s: %v", to, err)
		}
		resp, err := n3.Join(t.Context(), addr, &clusterpb.JoinRequest{
			MaxLevel: fsm.MaxLevel(),
			Address:  "127.0.0.1:3", Token: []byte(token.GetToken()),
		})
		if !errors.Is(err, refusal.Denied) || len(resp.GetKeyring()) > 0 {
			t.Errorf("join at %s with a new token: %v", to, err)
		}
	}
}

func parseHex(s string, id *uint32) (int, error) { return fmt.Sscanf(s, "%08x", id) }

// TestKeyringThatWentBack: a node whose keyring is an older copy gets what it
// lacks from the others, and until then says that it can't answer.
func TestKeyringThatWentBack(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := start(t)
	file := filepath.Join(f.Config("n3").DataDir, "keyring")
	f.Stop("n3")
	old, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	f.StartNode("n3")
	k := f.rotate("value")
	testcluster.Until(t, "the key to be active", func() bool { return f.key(k.GetId()).GetState() == "active" })
	bot := f.Client("/agent/acme/bot/main", "n1")
	if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	f.Stop("n3")
	if err := os.WriteFile(file, old, 0o600); err != nil {
		t.Fatal(err)
	}
	before, elections := len(f.Granted("key.release")), testcluster.CountElections(t, f.Operator)
	f.StartNode("n3")
	third := f.Client("/agent/acme/bot/main", "n3")
	testcluster.Until(t, "n3 to open it again", func() bool {
		s, err := third.Get(t.Context(), "k")
		if err != nil && !errors.Is(err, client.ErrUnavailable) {
			t.Fatalf("in the meantime: %v", err)
		}
		return err == nil && s.Text() == "v"
	})
	if after := f.Granted("key.release")[before:]; len(after) == 0 || len(after) > 1+elections() || !strings.HasSuffix(after[0].GetDetail(), k.GetId()) {
		t.Errorf("releases: %v", after)
	}
}

// TestCheckpointSignatures: a node signs what its own tree has, and nothing else.
func TestCheckpointSignatures(t *testing.T) {
	t.Parallel()
	f := start(t)
	resp, err := f.Operator.AuditCheckpoint(t.Context(), nil)
	if err != nil || resp.GetMembers() != 3 || len(resp.GetSigners()) < 2 {
		t.Fatal(resp, err)
	}
	c, err := audit.ReadCheckpoint([]byte(resp.GetCheckpoint()))
	if err != nil {
		t.Fatal(err)
	}
	n1 := f.Peers("/hexr/node/n1", c.Cluster)
	sign := func(change func(*clusterpb.SignRequest)) ([]byte, error) {
		req := &clusterpb.SignRequest{Size: c.Size, Root: c.Root[:]}
		change(req)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		return n1.Sign(ctx, "n2", f.Config("n2").Bind, req)
	}
	if note, err := sign(func(*clusterpb.SignRequest) {}); err != nil || !bytes.Contains(note, []byte("/n2 ")) {
		t.Fatalf("%s, %v", note, err)
	}
	for name, change := range map[string]func(*clusterpb.SignRequest){
		"another root":           func(r *clusterpb.SignRequest) { r.Root = make([]byte, 32) },
		"another size":           func(r *clusterpb.SignRequest) { r.Size-- },
		"a size of the future":   func(r *clusterpb.SignRequest) { r.Size += 1000 },
		"an entry of the future": func(r *clusterpb.SignRequest) { r.RaftIndex += 1 << 30 },
	} {
		if note, err := sign(change); err == nil || len(note) > 0 {
			t.Errorf("%s is signed: %s", name, note)
		}
	}
	f.Stop("n3")
	resp, err = f.Operator.AuditCheckpoint(t.Context(), nil)
	if err != nil || len(resp.GetSigners()) != 2 || resp.GetMembers() != 3 {
		t.Errorf("with one node down: %v, %v", resp, err)
	}
}

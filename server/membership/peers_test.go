package membership_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/seal"
)

// TestJoinAnswers: a lost answer is given again to the same node with the same
// token; a token admits nobody else, and a member's key does not change.
func TestJoinAnswers(t *testing.T) {
	t.Parallel()
	f := testcluster.Start(t, 1)
	token, err := f.Operator.CreateToken(t.Context(), "n4", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	n4, n5 := f.Peers("/hexr/node/n4", [16]byte{}), f.Peers("/hexr/node/n5", [16]byte{})
	join := func(p *cluster.Peers, change func(*clusterpb.JoinRequest)) (*clusterpb.JoinResponse, error) {
		req := &clusterpb.JoinRequest{Address: "127.0.0.1:4", Token: []byte(token.GetToken()), MaxLevel: fsm.MaxLevel()}
		if change != nil {
			change(req)
		}
		return joinOnceConnected(t, p, f.Config("n1").Bind, req)
	}
	first, err := join(n4, nil)
	if err != nil {
		t.Fatal(err)
	}
	lost, err := join(n4, nil)
	if err != nil {
		t.Fatal(err)
	}
	ring := func(resp *clusterpb.JoinResponse) *seal.Keyring {
		k, err := seal.ImportKeyring(resp.GetKeyring())
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	a, b := ring(first), ring(lost)
	if !bytes.Equal(first.GetEpoch(), lost.GetEpoch()) || a.Active(seal.ValueKey) != b.Active(seal.ValueKey) || a.Active(seal.StorageKey) != b.Active(seal.StorageKey) || a.Merge(b) != nil {
		t.Error("the answer is another the second time")
	}
	for name, try := range map[string]func() (*clusterpb.JoinResponse, error){
		"another node with the token": func() (*clusterpb.JoinResponse, error) { return join(n5, nil) },
		"another audit key":           func() (*clusterpb.JoinResponse, error) { return join(f.Peers("/hexr/node/n4", [16]byte{}), nil) },
		"another address": func() (*clusterpb.JoinResponse, error) {
			return join(n4, func(r *clusterpb.JoinRequest) { r.Address = "127.0.0.1:5" })
		},
		"a member's ID": func() (*clusterpb.JoinResponse, error) { return join(f.Peers("/hexr/node/n1", [16]byte{}), nil) },
		"no token": func() (*clusterpb.JoinResponse, error) {
			return join(n5, func(r *clusterpb.JoinRequest) { r.Token = nil })
		},
	} {
		if resp, err := try(); !errors.Is(err, refusal.Denied) || len(resp.GetKeyring()) > 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := len(f.Granted("member.join")); n != 2 {
		t.Errorf("%d granted joins", n)
	}
	if rows := f.Granted("key.release"); len(rows) != 2 || rows[0].GetDetail() != "n4" {
		t.Errorf("releases: %v", rows)
	}
	if m, err := f.Operator.Members(t.Context()); err != nil || len(m.GetMembers()) != 2 || m.GetMembers()[1].GetState() != "joining" {
		t.Errorf("n4 has the keyring and never entered raft, and an operator sees %v, %v", m, err)
	}
}

// TestTokenListShowsReplace: an operator sees which token can lock a member out.
func TestTokenListShowsReplace(t *testing.T) {
	t.Parallel()
	f := testcluster.Start(t, 1)
	if _, err := f.Operator.ReplaceToken(t.Context(), "n1", time.Hour); err != nil {
		t.Fatal(err)
	}
	if tokens, err := f.Operator.ListTokens(t.Context()); err != nil || len(tokens) != 1 || !tokens[0].GetReplace() {
		t.Errorf("%v, %v", tokens, err)
	}
}

// TestNodeOfAnotherCluster: the same trust domain, even the same node ID, is not
// enough.
func TestNodeOfAnotherCluster(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := testcluster.Start(t, 2)
	foreign := f.Peers("/hexr/node/n2", [16]byte{9})
	to, addr := "n1", f.Config("n1").Bind
	for name, try := range map[string]func() error{
		"propose": func() error { _, err := foreign.Propose(t.Context(), to, addr, nil); return err },
		"status":  func() error { _, err := foreign.Status(t.Context(), to, addr); return err },
		"root":    func() error { _, err := foreign.Root(t.Context(), to, addr, 1); return err },
		"key":     func() error { _, err := foreign.Key(t.Context(), to, addr, "value", 1); return err },
		"sign":    func() error { _, err := foreign.Sign(t.Context(), to, addr, &clusterpb.SignRequest{}); return err },
		"enter":   func() error { return foreign.Enter(t.Context(), to, addr, &clusterpb.EnterRequest{}) },
		"change":  func() error { return foreign.Change(t.Context(), to, addr, &clusterpb.ChangeRequest{}) },
	} {
		if err := try(); !errors.Is(err, refusal.WrongCluster) {
			t.Errorf("%s: %v", name, err)
		}
	}
	// A real one: n3 has a cluster of its own, and is sent to this one.
	f.Add("n3").Join = nil
	own := f.Begin("n3")
	f.Stop("n3")
	f.Invite("n3")
	f.Config("n3").Join = []string{addr}
	f.StartNode("n3")
	members, err := f.Operator.Members(t.Context())
	if err != nil || len(members.GetMembers()) != 2 {
		t.Errorf("members: %v, %v", members, err)
	}
	testcluster.Until(t, "n3 to lead its own cluster", func() bool {
		st, err := own.Status(t.Context())
		return err == nil && st.GetLeader() == "n3"
	})
}

// TestLaggingFollowerAdmitsANewLeader: a node that was away while another joined
// and took the lead takes that one's entries. Who led before is gone: a deposed
// leader goes on sending what it had for a moment.
func TestLaggingFollowerAdmitsANewLeader(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := testcluster.Start(t, 4)
	f.Stop("n3")
	before := f.Leader()
	f.Join("n5")
	testcluster.Until(t, "n5 to vote", func() bool {
		m, err := f.Operator.Members(t.Context())
		return err == nil && m.GetVoters() == 5
	})
	n5Leads := func() bool {
		leader, err := f.Operator.TransferLeadership(t.Context(), "n5")
		return err == nil && leader == "n5"
	}
	testcluster.Until(t, "n5 to lead", n5Leads)
	if leader, err := f.Operator.TransferLeadership(t.Context(), "n5"); err != nil || leader != "n5" {
		t.Errorf("a transfer to who leads: %q, %v", leader, err)
	}
	f.Stop(before)
	bot := f.Client("/agent/acme/bot/main", "n5")
	if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	f.StartNode("n3")
	testcluster.Until(t, "n3 to catch up under n5", func() bool {
		m, err := f.Operator.Members(t.Context())
		if err != nil || m.GetLeader() != "n5" {
			t.Logf("%q leads: %v", m.GetLeader(), err)
			n5Leads() // a busy machine may have had an election
			return false
		}
		for _, n := range m.GetMembers() {
			if n.GetId() == "n3" {
				return n.GetState() == "follower" && n.GetLag() == 0 && n.GetApplied() > 0
			}
		}
		return false
	})
	if s, err := f.Client("/agent/acme/bot/main", "n3").Get(t.Context(), "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
}

// TestTransferIsRefused: an operator who names a node that is down is told so, and the
// leader goes on.
func TestTransferIsRefused(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := testcluster.Start(t, 3)
	f.Stop("n3")
	for range 2 {
		_, err := f.Operator.TransferLeadership(t.Context(), "n3")
		if !errors.Is(err, client.ErrPrecondition) || !strings.Contains(err.Error(), "n3 is unreachable; start it") {
			t.Fatalf("a transfer to a node that is down: %v", err)
		}
	}
	if leader, err := f.Operator.TransferLeadership(t.Context(), "n2"); err != nil || leader != "n2" {
		t.Errorf("a transfer to one that is there: %q, %v", leader, err)
	}
}

// joinOnceConnected sends one request. Like a joining node, it dials again if the handshake took too long.
func joinOnceConnected(t *testing.T, p *cluster.Peers, addr string, req *clusterpb.JoinRequest) (resp *clusterpb.JoinResponse, err error) {
	t.Helper()
	testcluster.Until(t, "a connection", func() bool {
		resp, err = p.Join(t.Context(), addr, req)
		return !errors.Is(err, refusal.NotReached)
	})
	return resp, err
}

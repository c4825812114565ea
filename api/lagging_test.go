package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

// laggingNode is a follower that has stopped applying entries. The leader still decides its accesses.
type laggingNode struct {
	Backend
	ClusterBackend
	leader  *fsmtest.Bench
	applied *fsm.State
}

type laggingStore struct {
	Store
	applied *fsm.State
}

func (s laggingStore) State() *fsm.State  { return s.applied }
func (n laggingNode) Store() Store        { return laggingStore{applied: n.applied} }
func (n laggingNode) Keys() *seal.Keyring { return n.leader.Keys }

func (laggingNode) CheckRemoval(context.Context, string) (uint64, error) { return 1, nil }

func (laggingStore) WaitApplied(ctx context.Context, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

func (n laggingNode) Do(_ context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	results := n.leader.Do(n.leader.Access(accesses[0].GetCaller(), &fsmpb.Access{Op: accesses[0].GetOp()}))
	return results, n.leader.Index, nil
}

func (n laggingNode) call(t *testing.T, id, method string, req proto.Message) (proto.Message, error) {
	t.Helper()
	return callAt(t, n, id, method, req)
}

func callAt(t *testing.T, node Backend, id, method string, req proto.Message) (proto.Message, error) {
	t.Helper()
	peer := Peer{ID: id, NotAfter: time.Now().Add(time.Hour)}
	calls := newServer(t, peer, node).calls
	permit, _, err := calls.beginCall(peer, "")
	if err != nil {
		t.Fatal(err)
	}
	resp, _, err := calls.invoke(t.Context(), peer, method, metadata{permit: permit, requestID: requestIDIn(req)}, req, calls.methods[method].handle.run)
	return resp, err
}

// TestListAtALaggingNode: a caller without a deadline of its own is told to try again.
func TestListAtALaggingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine { return fsmtest.NewModel(k) })
		b.Begin(fsm.KeyReports(b.Keys)...)
		_, err := laggingNode{leader: b, applied: b.State()}.call(t, fsmtest.Main, hexrv1.Vault_List_FullMethodName, &hexrv1.ListRequest{})
		if refusalOf(err).Reason != "DEADLINE" {
			t.Error(err)
		}
	})
}

// TestRepeatedRemovalAtALaggingNode: the log has removed n3, but raft still counts its vote. NOT_FOUND would say that it is gone.
func TestRepeatedRemovalAtALaggingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine { return fsmtest.NewModel(k) })
		b.BeginWithKeys()
		b.Join("n3")
		b.Configure("n1", "n2", "n3")
		node := laggingNode{leader: b, applied: b.State()}
		b.One(fsmtest.Operator, fsmtest.Remove("n3", 0), fsmpb.Outcome_OUTCOME_GRANTED)
		_, err := node.call(t, fsmtest.Operator, hexrv1.Cluster_RemoveMember_FullMethodName, &hexrv1.RemoveMemberRequest{NodeId: "n3"})
		if refusalOf(err).Reason != "DEADLINE" {
			t.Error(err)
		}
	})
}

// TestTokenOfALaggingNode: a token names the agent that the log decided for, even if its node still takes the caller for another.
func TestTokenOfALaggingNode(t *testing.T) {
	const pod, signing, granted = "spiffe://hexr.cloud/ns/lab/sa/bot", fsmpb.Key_KIND_SIGNING, fsmpb.Outcome_OUTCOME_GRANTED
	b := fsmtest.New(t, func(k *seal.Keyring) fsmtest.Machine { return fsmtest.NewModel(k) })
	b.Begin(fsm.KeyReports(b.Keys)...)
	b.Set("issuer", "https://tokens.example.com")
	if err := b.Keys.NewCandidate(seal.SigningKey, 7); err != nil {
		t.Fatal(err)
	}
	if err := b.Keys.Promote(seal.SigningKey, 7); err != nil {
		t.Fatal(err)
	}
	b.One(fsmtest.Operator, fsmtest.AddKey(signing, 7), granted)
	b.One(fsmtest.Node, fsmtest.KeyDurable(signing, 7, make([]byte, 32)), granted)
	b.One(fsmtest.Node, fsmtest.ActivateKey(signing, 7), granted)
	role := fsmtest.Put("cloud", fsmtest.AgentScope, "")
	role.GetPut().Role = &fsmpb.CloudRole{Provider: "azure", Audience: "azure", Settings: map[string]string{"tenant_id": "t", "client_id": "c"}}
	b.One(fsmtest.Provisioner, role, granted)
	addRule := func(r *fsmpb.IdentityRule) {
		b.One(fsmtest.Operator, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: r}}}, granted)
	}
	addRule(&fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/ns/{tenant}/sa/{agent}", Class: "agent"})
	node := laggingNode{leader: b, applied: b.State()}
	addRule(&fsmpb.IdentityRule{Id: pod, Class: "agent", Tenant: "acme", Agent: "bot"})

	resp, err := node.call(t, pod, hexrv1.Vault_IssueToken_FullMethodName, &hexrv1.IssueTokenRequest{Path: "cloud"})
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.ParseSigned(resp.(*hexrv1.IssueTokenResponse).GetToken(), []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		t.Fatal(err)
	}
	var claims map[string]any
	if err := token.UnsafeClaimsWithoutVerification(&claims); err != nil || claims["sub"] != fsmtest.Main || claims["tenant"] != "acme" {
		t.Errorf("the token for a role of acme/bot says %v, %v", claims, err)
	}
}

package api

import (
	"context"
	"errors"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/internal/loginkey"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// slowStore applies the next state only when somebody waits for it.
type slowStore struct {
	laggingStore
	next *fsm.State
}

func (s *slowStore) WaitApplied(_ context.Context, index uint64) error {
	if index == s.next.Index {
		s.applied = s.next
	}
	return nil
}

type slowFollower struct {
	Backend
	ClusterBackend
	store  *slowStore
	leader *hexrv1.Member
}

func (f slowFollower) Store() Store { return f.store }

func (f slowFollower) Members(context.Context) *hexrv1.MembersResponse {
	return &hexrv1.MembersResponse{Leader: f.leader.GetId(), Members: []*hexrv1.Member{f.leader}}
}

// TestBrokerTokenAtALaggingNode: a node that has not applied a login key yet never calls its tokens invalid.
func TestBrokerTokenAtALaggingNode(t *testing.T) {
	key, err := loginkey.New()
	if err != nil {
		t.Fatal(err)
	}
	token, err := key.Token(loginkey.SVID{ID: fsmtest.Main, Expires: time.Now().Add(time.Hour), Signers: []uint64{20}}, fsmtest.Broker)
	if err != nil {
		t.Fatal(err)
	}
	before := &fsm.State{TrustDomain: fsmtest.TrustDomain, Index: 1, Time: 10}
	after := &fsm.State{TrustDomain: fsmtest.TrustDomain, Index: 2, Time: 20, Signers: &fsmpb.Signers{Last: 20, Keys: []*fsmpb.LoginKey{{Number: 20, PublicKey: key.Public}}}}
	for leader, want := range map[*hexrv1.Member]error{{Id: "n1", State: "leader", Applied: 2}: nil, {Id: "n1", State: "unreachable"}: refusal.NoLeader} {
		node := slowFollower{store: &slowStore{laggingStore{applied: before}, after}, leader: leader}
		s := newServer(t, Peer{}, node)
		s.calls.replica.cluster = node
		if _, err := s.services.vault.tokens.verify(t.Context(), fsmtest.Broker, token); !errors.Is(err, want) {
			t.Errorf("n1 is %s: %v, want %v", leader.GetState(), err, want)
		}
	}
}

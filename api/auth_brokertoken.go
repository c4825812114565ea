package api

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/loginkey"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// BrokerToken signs the JWT-SVID that the log grants.
func (s *authService) BrokerToken(ctx context.Context, req *hexrv1.BrokerTokenRequest) (*hexrv1.BrokerTokenResponse, error) {
	op := &fsmpb.BrokerToken{LoginKey: s.key.Public, Broker: req.GetAudience()}
	svid, err := s.grant(ctx, &fsmpb.Access{Op: &fsmpb.Access_BrokerToken{BrokerToken: op}})
	if err != nil {
		return nil, err
	}
	token, err := s.key.Token(svid, req.GetAudience())
	return &hexrv1.BrokerTokenResponse{Token: token, ExpiresAt: timestamppb.New(svid.Expires)}, err
}

// brokerTokens verifies the tokens that agents give to brokers. A JWT authority of the trust bundle signs them, or a login key.
type brokerTokens struct {
	replica *replica
	bundle  Tokens // or nil
	own     loginkey.Tokens

	asking   chan struct{} // holds a token during catchUp, and guards the rest
	askedAt  time.Time
	caughtUp error
}

// verify returns the holder of a token for a broker.
func (t *brokerTokens) verify(ctx context.Context, broker, token string) (Peer, error) {
	if svid, ok := t.own.Known(t.replica.state(), broker, token); ok {
		return holderOf(svid, token), nil
	}
	if t.bundle != nil {
		if holder, err := t.bundle.VerifyFor(broker, token); err == nil {
			holder.Admitted = func() bool {
				_, err := t.bundle.VerifyFor(broker, token)
				return err == nil
			}
			return holder, nil
		}
	}
	svid, err := t.own.Verify(t.replica.state(), broker, token)
	if errors.Is(err, loginkey.ErrTooNew) {
		if err := t.catchUp(ctx); err != nil {
			return Peer{}, err
		}
		svid, err = t.own.Verify(t.replica.state(), broker, token)
	}
	if err != nil {
		return Peer{}, t.replica.refuseIdentity(errAgentToken)
	}
	return holderOf(svid, token), nil
}

func holderOf(svid loginkey.SVID, token string) Peer {
	digest := sha256.Sum256([]byte(token))
	return Peer{ID: svid.ID, Kind: "jwt", IssuedAt: svid.IssuedAt, NotAfter: svid.Expires, TokenDigest: digest[:], Signers: svid.Signers}
}

// catchUp waits until this node has applied what the others had when it was called. Just answering NO_LEADER would let anybody
// with a made-up token send a broker from node to node. Concurrent calls share one round of questions.
func (t *brokerTokens) catchUp(ctx context.Context) error {
	called := time.Now()
	select {
	case t.asking <- struct{}{}:
		defer func() { <-t.asking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if t.askedAt.After(called) {
		return t.caughtUp
	}
	t.askedAt, t.caughtUp = time.Now(), refusal.NoLeader
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), applyTimeout)
	defer cancel()
	status := t.replica.cluster.Members(ctx)
	newest, hasLeader := uint64(0), false
	for _, m := range status.GetMembers() {
		newest, hasLeader = max(newest, m.GetApplied()), hasLeader || m.Answered() && m.GetId() == status.GetLeader()
	}
	if hasLeader && t.replica.Store().WaitApplied(ctx, newest) == nil {
		t.caughtUp = nil
	}
	return t.caughtUp
}

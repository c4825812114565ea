package api

import (
	"context"
	"encoding/hex"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/jointoken"
)

const (
	defaultTokenTTL = time.Hour
	initialTokenTTL = 24 * time.Hour
)

// TokenHash returns the hash by which the cluster knows a join token.
func TokenHash(token string) ([32]byte, error) { return jointoken.Hash(token) }

// bootstrapOf returns the operation for an Init. An existing cluster only records a conflict, which must work at every feature level.
func (c *clusterService) bootstrapOf(req *hexrv1.InitRequest) (*fsmpb.Bootstrap, error) {
	b := &fsmpb.Bootstrap{TrustDomain: c.replica.trustDomain}
	if c.replica.Store() != nil {
		return b, nil
	}
	b.JoinWithoutToken = req.GetJoinWithoutToken()
	for _, t := range req.GetTokens() {
		if !fsm.ValidNodeID(t.GetNodeId()) {
			return nil, invalid("tokens: a node ID has up to 63 characters of a-z, 0-9 and -")
		}
		b.Tokens = append(b.Tokens, &fsmpb.TokenCreate{NodeId: t.GetNodeId(), Hash: t.GetHash(), Ttl: int64(initialTokenTTL)})
	}
	return b, nil
}

// CreateToken makes a token with which one node may join. Only the caller ever sees it.
func (c *clusterService) CreateToken(ctx context.Context, req *hexrv1.CreateTokenRequest) (*hexrv1.CreateTokenResponse, error) {
	token := jointoken.New()
	hash, err := TokenHash(token)
	if err != nil {
		return nil, err
	}
	r, _, err := c.replica.decideAndApply(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_TokenCreate{TokenCreate: &fsmpb.TokenCreate{
			Hash: hash[:], NodeId: req.GetNodeId(), Ttl: int64(durationOr(req.GetTtl(), defaultTokenTTL)), Replace: req.GetReplace(),
		}},
	})
	if err != nil {
		return nil, err
	}
	t := r.GetTokenSet().GetTokens()[0]
	return &hexrv1.CreateTokenResponse{
		Token: token, Id: hex.EncodeToString(t.GetId()), NodeId: t.GetNodeId(), ExpiresAt: timestamp(t.GetExpiresAt()),
		NeedsReplace: !t.GetReplace() && c.replica.state().NeedsReplaceToken(t.GetNodeId()),
	}, nil
}

// ListTokens lists join tokens without their secret part.
func (c *clusterService) ListTokens(ctx context.Context, _ *hexrv1.ListTokensRequest) (*hexrv1.ListTokensResponse, error) {
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_TokenList{TokenList: &fsmpb.TokenList{}}})
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.ListTokensResponse{}
	for _, t := range r.GetTokenSet().GetTokens() {
		resp.Tokens = append(resp.Tokens, &hexrv1.Token{
			Id: hex.EncodeToString(t.GetId()), NodeId: t.GetNodeId(), CreatedAt: timestamp(t.GetCreatedAt()),
			ExpiresAt: timestamp(t.GetExpiresAt()), Used: t.GetUsed(), Replace: t.GetReplace(),
		})
	}
	return resp, nil
}

// RevokeToken makes a token invalid.
func (c *clusterService) RevokeToken(ctx context.Context, req *hexrv1.RevokeTokenRequest) (*hexrv1.RevokeTokenResponse, error) {
	id, err := hex.DecodeString(req.GetId())
	if err != nil || len(id) != 8 {
		return nil, invalid("id: must be 16 hexadecimal digits, as shown by `hexrd token list`")
	}
	_, _, err = c.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_TokenRevoke{TokenRevoke: &fsmpb.TokenRevoke{Id: id}},
	})
	return &hexrv1.RevokeTokenResponse{}, err
}

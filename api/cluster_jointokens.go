package api

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	tokenPrefix     = "hexr-join-"
	tokenBytes      = 32
	defaultTokenTTL = time.Hour
)

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

var errToken = errors.New("not a join token: it must start with " + tokenPrefix + "; create one with `hexrd token create NODE-ID`")

// newToken makes a join token of 256 random bits. Only its hash is kept.
func newToken() string {
	b := make([]byte, tokenBytes)
	rand.Read(b)
	return tokenPrefix + tokenText.EncodeToString(b)
}

// TokenHash returns the hash by which the cluster knows a join token.
func TokenHash(token string) ([32]byte, error) {
	text, ok := strings.CutPrefix(token, tokenPrefix)
	b, err := tokenText.DecodeString(text)
	if !ok || err != nil || len(b) != tokenBytes {
		return [32]byte{}, errToken
	}
	return sha256.Sum256([]byte(token)), nil
}

// CreateToken makes a token with which one node may join. Only the caller ever sees it.
func (c *clusterService) CreateToken(ctx context.Context, req *hexrv1.CreateTokenRequest) (*hexrv1.CreateTokenResponse, error) {
	token := newToken()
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

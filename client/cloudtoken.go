package client

import (
	"context"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// CloudToken is what a cloud takes in place of a key.
type CloudToken struct {
	Token     Value // a JWT
	ExpiresAt time.Time
	Role      *hexrv1.CloudRole // says where and how to exchange the token
}

// IssueToken asks for a token for the cloud role at a path. If there is a secret of another kind, the
// error has the reason NO_CLOUD_ROLE. Inversely, a Get of a cloud role fails with CLOUD_ROLE.
func (c *Client) IssueToken(ctx context.Context, path, scope string) (CloudToken, error) {
	resp, err := c.vault().IssueToken(ctx, &hexrv1.IssueTokenRequest{Path: path, Scope: scope})
	if err != nil {
		return CloudToken{}, err
	}
	return CloudToken{Token: NewValue([]byte(resp.GetToken())), ExpiresAt: resp.GetExpiresAt().AsTime(), Role: resp.GetRole()}, nil
}

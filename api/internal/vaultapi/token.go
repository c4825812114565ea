package vaultapi

import (
	"cmp"
	"context"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// tokenType is Vault's word for a token that is not stored. Clients don't try to renew or revoke one.
const tokenType = "batch"

var (
	errLoginMethod = refusal.Invalid("hexrd supports neither AppRole nor passwords: log in with a client certificate, or with an OIDC ID token as jwt")
	errRestriction = refusal.Invalid("hexrd cannot restrict a token by policies or num_uses: a token has all the rights of its identity")
)

func (r *Request) login(ctx context.Context) (*answer, error) {
	switch {
	case r.body.RoleID != "" || r.body.Password != "":
		return nil, errLoginMethod
	case r.body.JWT != nil:
		return issued(r.node.Login(ctx, *r.body.JWT))
	}
	return issued(r.node.CreateToken(ctx, 0))
}

func (r *Request) createToken(ctx context.Context) (*answer, error) {
	b := r.body
	if len(b.Policies) > 0 || b.NumUses != 0 {
		return nil, errRestriction
	}
	ttl := cmp.Or(b.Period, b.TTL)                       // a periodic token that is not renewed lasts one period
	shorter := cmp.Or(min(ttl, b.MaxTTL), ttl, b.MaxTTL) // 0 is unset
	return issued(r.node.CreateToken(ctx, time.Duration(shorter)))
}

func issued(t Token, err error) (*answer, error) {
	if err != nil {
		return nil, err
	}
	policies := []string{t.Class.String()}
	return &answer{Auth: object{
		"client_token": t.Text, "accessor": "", "token_type": tokenType, "lease_duration": secondsUntil(t.Expires), "renewable": false,
		"policies": policies, "token_policies": policies, "metadata": nil,
	}}, nil
}

func (r *Request) lookupSelf(ctx context.Context) (*answer, error) {
	me, err := call[*hexrv1.WhoAmIResponse](ctx, r.node, hexrv1.Vault_WhoAmI_FullMethodName, &hexrv1.WhoAmIRequest{})
	return &answer{Data: object{
		"id": r.token, "accessor": "", "type": tokenType, "display_name": me.GetSpiffeId(), "policies": []string{me.GetClass()},
		"ttl": secondsUntil(me.GetExpiresAt().AsTime()), "expire_time": timeText(me.GetExpiresAt()), "renewable": false,
	}}, err
}

// secondsUntil is at least 1, because 0 tells clients that a token never expires.
func secondsUntil(t time.Time) int64 { return max(1, int64(time.Until(t)/time.Second)) }

package vaultapi

import (
	"cmp"
	"context"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// tokenType is Vault's word for a token that is not stored. Clients don't try to revoke one.
const tokenType = "batch"

var (
	errLoginMethod = refusal.Invalid("hexrd supports neither AppRole nor passwords: log in with a client certificate, or with an OIDC ID token as jwt")
	errRestriction = refusal.Invalid("hexrd cannot restrict a token by policies or num_uses: a token has all the rights of its identity")
	errTokenOrigin = refusal.Invalid("hexrd supports neither id nor entity_alias: a token is generated, and has its parent's identity and expiry")
	errNoToken     = refusal.Invalid("there is no token to renew: this request has only a client certificate")
)

func (r *Request) login(ctx context.Context) (*answer, error) {
	switch {
	case r.body.RoleID != "" || r.body.Password != "":
		return nil, errLoginMethod
	case r.body.JWT != nil:
		return r.issued(r.node.Login(ctx, *r.body.JWT))
	}
	return r.issued(r.node.CreateToken(ctx, 0))
}

func (r *Request) createToken(ctx context.Context) (*answer, error) {
	b := r.body
	if len(b.Policies) > 0 || b.NumUses != 0 {
		return nil, errRestriction
	}
	if b.ID != "" || b.EntityAlias != "" {
		return nil, errTokenOrigin
	}
	ttl := cmp.Or(b.Period, b.TTL, b.Lease)              // no renewal extends a periodic token
	shorter := cmp.Or(min(ttl, b.MaxTTL), ttl, b.MaxTTL) // 0 is unset
	created, err := r.issued(r.node.CreateToken(ctx, time.Duration(shorter)))
	if err == nil && b.NoParent {
		created.Warnings = []string{"no_parent has no effect: the token expires no later than its parent"}
	}
	return created, err
}

func (r *Request) issued(t Token, err error) (*answer, error) {
	if err != nil {
		return nil, err
	}
	return &answer{Auth: r.auth(t.Text, t.Class.String(), t.Expires)}, nil
}

// auth calls a token renewable unless the client declines that, because Spring Vault never replaces any other token.
func (r *Request) auth(token, class string, expires time.Time) object {
	return object{
		"client_token": token, "accessor": "", "token_type": tokenType, "lease_duration": secondsUntil(expires),
		"renewable": r.body.Renewable == nil || bool(*r.body.Renewable),
		"policies":  []string{class}, "token_policies": []string{class}, "metadata": nil,
	}
}

// renewSelf answers with the time that is left, as Vault does at a token's maximum lifetime. Clients log in again when it runs low.
func (r *Request) renewSelf(ctx context.Context) (*answer, error) {
	if r.token == "" {
		return nil, errNoToken
	}
	me, err := r.whoAmI(ctx)
	return &answer{
		Auth:     r.auth(r.token, me.GetClass(), me.GetExpiresAt().AsTime()),
		Warnings: []string{"a renewal does not change the token's expiry, whatever the increment: log in again before then"},
	}, err
}

func (r *Request) lookupSelf(ctx context.Context) (*answer, error) {
	me, err := r.whoAmI(ctx)
	return &answer{Data: object{
		"id": r.token, "accessor": "", "type": tokenType, "display_name": me.GetSpiffeId(), "policies": []string{me.GetClass()},
		"ttl": secondsUntil(me.GetExpiresAt().AsTime()), "expire_time": timeText(me.GetExpiresAt()), "renewable": r.token != "",
	}}, err
}

func (r *Request) whoAmI(ctx context.Context) (*hexrv1.WhoAmIResponse, error) {
	return call[*hexrv1.WhoAmIResponse](ctx, r.node, hexrv1.Vault_WhoAmI_FullMethodName, &hexrv1.WhoAmIRequest{})
}

// secondsUntil is at least 1, because 0 tells clients that a token never expires.
func secondsUntil(t time.Time) int64 { return max(1, int64(time.Until(t)/time.Second)) }

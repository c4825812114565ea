package fsm

import (
	"strconv"
	"time"

	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// issueToken lets the node that was asked sign a token for a cloud role. The caller passes all checks of
// a get. The result names the claims and the key that signs them, so every node issues the same token.
func (x *access) issueToken(op *fsmpb.IssueToken) *fsmpb.Result {
	r, v, refused := x.readable(op.GetPath(), op.GetScope(), 0)
	if refused != nil {
		return refused
	}
	switch {
	case v.GetRole() == nil:
		return outcome(fsmpb.Outcome_OUTCOME_NO_CLOUD_ROLE)
	case v.GetBrokered():
		return outcome(fsmpb.Outcome_OUTCOME_BROKERED)
	}
	x.detail = binding.DescribeRole(v.GetRole())
	return x.grantToken(r, v, nil)
}

// grantToken grants a token for a cloud role. If a broker asks, target is the target that matched the agent's request; otherwise it is
// nil.
func (x *access) grantToken(r *record, v *fsmpb.VersionMeta, target *fsmpb.Target) *fsmpb.Result {
	key := x.st.signingKey()
	switch {
	case x.st.Settings.GetIssuer() == "" || key == nil:
		return outcome(fsmpb.Outcome_OUTCOME_NO_ISSUER)
	case len(x.caller.TakenFor()) > maxSubject:
		return outcome(fsmpb.Outcome_OUTCOME_LONG_SUBJECT)
	}
	return fsmpb.Granted(&fsmpb.Result_TokenGrant{TokenGrant: &fsmpb.TokenGrant{
		Path: r.path, Version: v.GetVersion(), Role: v.GetRole(), Issuer: x.st.Settings.GetIssuer(), KeyId: key.GetId(), Target: target,
		Subject: x.caller.TakenFor(),
	}})
}

const (
	maxSubject    = 255 // that all clouds take
	tokenLifetime = 15 * time.Minute
)

// TokenFor is the token that a granted result allows. It has no ID (jti): some services take
// one only once, and clients send a token again.
func TokenFor(r *fsmpb.Result, trustDomain string) seal.Token {
	grant, issued := r.GetTokenGrant(), time.Unix(0, r.GetTime())
	c, _ := ParseCaller(grant.GetSubject(), trustDomain) // grantToken wrote it in this form
	claims := map[string]any{
		"tenant": c.Tenant, "agent": c.Agent, "process": c.Process, "role": grant.GetPath(), "audit_row": r.GetRow(),
	}
	if session, err := strconv.Atoi(grant.GetRole().GetSettings()["session_seconds"]); err == nil {
		claims["https://aws.amazon.com/session_duration"] = session
	}
	return seal.Token{
		Issuer: grant.GetIssuer(), Subject: grant.GetSubject(), Audience: grant.GetRole().GetAudience(),
		IssuedAt: issued, ExpiresAt: issued.Add(tokenLifetime), Claims: claims,
	}
}

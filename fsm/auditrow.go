package fsm

import (
	"strings"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// row is the record of the access.
func (x *access) row(r *fsmpb.Result) audit.Row {
	a := x.a
	path, scope := target(a)
	if x.scope != "" {
		scope = x.scope
	}
	if use := a.GetUse(); use != nil && x.detail == "" { // refused early, as a blocked agent is
		x.detail = requestOf(use)
	}
	if op := a.GetCopy(); op != nil && x.detail == "" {
		x.detail = x.copyDetail(op)
	}
	if a.GetLogin() != nil && x.detail == "" {
		x.detail = "login"
	}
	if requestsVaultToken(a) {
		x.detail = strings.TrimSuffix("Vault token, "+strings.TrimPrefix(x.detail, ", "), ", ")
	}
	if a.GetWrongClass() != nil {
		x.detail = "wrong class"
	}
	if r.GetReason() == fsmpb.Reason_REASON_REVOKED {
		x.detail = strings.TrimPrefix(x.detail+", revoked credential", ", ")
	}
	if r.GetReason() == fsmpb.Reason_REASON_CLOSED {
		x.detail = strings.TrimPrefix(x.detail+", closed cluster", ", ")
	}
	takenFor := ""
	if x.caller.Rule != 0 {
		takenFor = x.caller.TakenFor()
	}
	return audit.Row{
		Index: r.GetRow(), Time: r.GetTime(), Node: a.GetNode(), Caller: a.GetCaller(), TakenFor: takenFor, SVID: auditedKind(a),
		TokenDigest: a.GetTokenDigest(), Operation: x.audited, Path: path, Scope: scope,
		Outcome: audit.Outcome(r.GetOutcome()), Version: x.version, Peer: a.GetPeer(),
		RequestID: id16(a.GetRequestId()), TraceID: id16(a.GetTraceId()), Detail: fitDetail(x.detail), Salt: id16(a.GetSalt()),
	}
}

// auditedKind records a Vault token as the JWT that it is, because released audit tools refuse new kinds.
func auditedKind(a *fsmpb.Access) audit.SVIDKind {
	if a.GetSvid() == fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN {
		return audit.SVIDJWT
	}
	return audit.SVIDKind(a.GetSvid())
}

// fitDetail shortens a detail that a row has no room for. The store could not write such a row, and every node would stop.
func fitDetail(detail string) string {
	const more = " ..."
	if len(detail) <= audit.MaxDetail {
		return detail
	}
	return strings.ToValidUTF8(detail[:audit.MaxDetail-len(more)], "") + more
}

func id16(b []byte) (id [16]byte) {
	copy(id[:], b)
	return id
}

// target is what an access names: a path, or a prefix of paths, and a scope.
func target(a *fsmpb.Access) (path, scope string) {
	_, op := chosenOp(a)
	if op, named := op.(interface{ GetPath() string }); named {
		path = op.GetPath()
	}
	if op, named := op.(interface{ GetPrefix() string }); named {
		path += op.GetPrefix()
	}
	if op, named := op.(interface{ GetScope() string }); named {
		scope = op.GetScope()
	}
	return path, scope
}

package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// An agent asks for a secret that it lacks, and a provisioner of its tenant answers. A put that names the request
// approves it: so the secret and the answer are one change. All requests of a tenant are in one row.

const (
	maxReason       = 400           // bytes of text about a request
	maxOpenRequests = 20            // of an agent
	maxAskers       = 8             // that a request names
	maxRequests     = 500           // of a tenant, with the answered ones
	requestLifetime = 7 * 24 * hour // until a request ends, and until its answer is forgotten
)

// secretRequests are those of a tenant whose time is not over.
func secretRequests(r Rows, tenant string, now int64) []*fsmpb.SecretRequest {
	var row fsmpb.SecretRequests
	r.Get(TableSecretRequests, askedKey(r, tenant), &row)
	return slices.DeleteFunc(row.GetRequests(), func(q *fsmpb.SecretRequest) bool { return q.GetEndsAt() <= now })
}

func (x *access) saveRequests(tenant string, all []*fsmpb.SecretRequest) {
	x.t.Set(TableSecretRequests, askedKey(x.t, tenant), &fsmpb.SecretRequests{Requests: all})
}

func askedKey(r Rows, tenant string) []byte { return r.Opaque("secret requests", tenant) }

func isOpen(q *fsmpb.SecretRequest) bool { return q.GetState() == fsmpb.SecretRequest_STATE_OPEN }

// requestSecret makes a request, unless the agent repeats one.
func (x *access) requestSecret(op *fsmpb.RequestSecret) *fsmpb.Result {
	found, _ := x.resolve(op.GetPath(), "", x.recordToRead)
	x.scope, x.detail = ReadScopes(x.caller)[1].String(), op.GetReason()
	hasSecret := found != nil && x.live(found)
	all, open := secretRequests(x.t, x.caller.Tenant, x.st.Time), 0
	for _, q := range slices.Backward(all) { // an open request comes before earlier answers
		if q.GetScope() == x.scope && repeats(op, q, hasSecret) {
			if x.addAsker(q) {
				x.saveRequests(x.caller.Tenant, all)
			}
			return requestResult(q)
		}
		if q.GetScope() == x.scope && isOpen(q) {
			open++
		}
	}
	if hasSecret {
		return because(conflict(), fsmpb.Reason_REASON_HAS_SECRET)
	}
	if i := slices.IndexFunc(all, func(q *fsmpb.SecretRequest) bool { return !isOpen(q) }); i >= 0 && len(all) >= maxRequests {
		all = slices.Delete(all, i, i+1)
	}
	if open >= maxOpenRequests || len(all) >= maxRequests {
		return because(overQuota(), fsmpb.Reason_REASON_TOO_MANY_REQUESTS)
	}
	q := &fsmpb.SecretRequest{
		Id: x.st.Size, Scope: x.scope, Path: op.GetPath(), Reason: op.GetReason(), State: fsmpb.SecretRequest_STATE_OPEN,
		CreatedAt: x.st.Time, EndsAt: x.st.Time + requestLifetime,
	}
	x.addAsker(q)
	x.saveRequests(x.caller.Tenant, append(all, q))
	return requestResult(q)
}

// addAsker names the caller in an open request, and reports whether that changed it. A request from below level 4 stays without
// askers, because the first one must be who gave the reason.
func (x *access) addAsker(q *fsmpb.SecretRequest) bool {
	person, _, _ := oidcid.ParsePerson(x.caller.ID)
	asker := &fsmpb.Asker{Role: x.caller.Process, Person: strings.ToValidUTF8(person.String(), "?")}
	isKnown := slices.ContainsFunc(q.GetAskers(), func(a *fsmpb.Asker) bool { return proto.Equal(a, asker) })
	predatesAskers := len(q.GetAskers()) == 0 && q.GetId() != x.st.Size
	if x.st.Level < 4 || !isOpen(q) || isKnown || predatesAskers || len(q.GetAskers()) == maxAskers {
		return false
	}
	q.Askers = append(q.Askers, asker)
	return true
}

// repeats reports whether op is the agent's request q again. Once q is answered, that takes the same reason: an agent that polls
// gets the answer, and one with a new reason asks anew. An approval counts only while the secret is there, and a denial while it isn't.
func repeats(op *fsmpb.RequestSecret, q *fsmpb.SecretRequest, hasSecret bool) bool {
	if q.GetPath() != op.GetPath() {
		return false
	}
	if isOpen(q) {
		return !hasSecret
	}
	return q.GetReason() == op.GetReason() && hasSecret == (q.GetState() == fsmpb.SecretRequest_STATE_APPROVED)
}

func requestResult(q *fsmpb.SecretRequest) *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_SecretRequest{SecretRequest: q})
}

// denyRequest refuses a request, and tells the agent why.
func (x *access) denyRequest(op *fsmpb.DenyRequest) *fsmpb.Result {
	s, err := parseFullScope(op.GetScope(), x.st.TrustDomain)
	if err != nil || !mayWrite(x.caller, s) {
		return denied()
	}
	x.detail = fmt.Sprintf("request %d: %s", op.GetId(), op.GetReason())
	q := x.answerRequest(op.GetId(), s, op.GetPath(), fsmpb.SecretRequest_STATE_DENIED, op.GetReason())
	if q == nil {
		return because(notFound(), fsmpb.Reason_REASON_REQUEST_NOT_OPEN)
	}
	return requestResult(q)
}

// answerRequest answers an open request, if it is the one for that path and that agent's scope; nil: there is none.
func (x *access) answerRequest(id uint64, s Scope, path string, state fsmpb.SecretRequest_State, answer string) *fsmpb.SecretRequest {
	all := secretRequests(x.t, s.Tenant, x.st.Time)
	i := slices.IndexFunc(all, func(q *fsmpb.SecretRequest) bool {
		return q.GetId() == id && isOpen(q) && q.GetScope() == s.String() && q.GetPath() == path
	})
	if i < 0 {
		return nil
	}
	all[i].State, all[i].Answer, all[i].EndsAt = state, answer, x.st.Time+requestLifetime
	x.saveRequests(s.Tenant, all)
	return all[i]
}

// listRequests grants an agent its own requests, and a provisioner those of its tenant.
func (x *access) listRequests() *fsmpb.Result {
	s := Scope{TrustDomain: x.caller.TrustDomain, Tenant: x.caller.Tenant, Agent: x.caller.Agent}
	x.scope = s.String()
	return listGrant(s)
}

// SecretRequests are the requests that a ListGrant allows to see, the oldest first.
func SecretRequests(r Rows, st *State, grant *fsmpb.ListGrant) []*fsmpb.SecretRequest {
	scope := grant.GetScopes()[0]
	s, err := parseFullScope(scope, st.TrustDomain)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(secretRequests(r, s.Tenant, st.Time), func(q *fsmpb.SecretRequest) bool { return s.Agent != "" && q.GetScope() != scope })
}

// validateRequest is for a request and for its denial.
func validateRequest(a *fsmpb.Access, trustDomain string) error {
	reason := cmp.Or(a.GetRequestSecret().GetReason(), a.GetDenyRequest().GetReason())
	if len(a.GetRequestDigest()) != digestSize || !validText(reason, maxReason) {
		return refuse("request for a secret")
	}
	return validTarget(a, trustDomain, a.GetRequestSecret() != nil)
}

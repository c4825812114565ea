package fsm

import (
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// auditGrant decides which audit rows the caller may read. An agent sees the rows of its own ID, and of the IDs that an identity rule
// maps to it, since those are the same process. A tenant's auditor sees that tenant's rows. A query for any other rows is denied.
func (x *access) auditGrant(caller string) *fsmpb.Result {
	if x.caller.Class == ClassAgent {
		if caller != "" && caller != x.caller.ID {
			return denied()
		}
		caller = x.caller.ID
	}
	tenant := ""
	if x.caller.Class == ClassTenantAuditor {
		tenant = x.caller.Tenant
		if other, err := x.st.Caller(caller); caller != "" && !strings.HasPrefix(caller+"/", "agent/"+tenant+"/") && (err != nil || other.Tenant != tenant) {
			return denied()
		}
	}
	return fsmpb.Granted(&fsmpb.Result_AuditGrant{AuditGrant: &fsmpb.AuditGrant{Size: x.st.Size, Caller: caller, Tenant: tenant}})
}

func (x *access) auditQuery(op *fsmpb.AuditQuery) *fsmpb.Result { return x.auditGrant(op.GetCaller()) }

func (x *access) auditTail(op *fsmpb.AuditTail) *fsmpb.Result { return x.auditGrant(op.GetCaller()) }

func (x *access) auditVerify() *fsmpb.Result { return x.auditGrant("") }

// throttled records how many attempts of a caller its node turned away.
func (x *access) throttled(op *fsmpb.ThrottleSummary) *fsmpb.Result {
	x.detail, x.version = op.GetSubject(), op.GetCount()
	return granted()
}

func validateAuditQuery(a *fsmpb.Access, _ string) error {
	return validFilter(a.GetAuditQuery().GetCaller(), a.GetAuditQuery().GetPath())
}

func validateAuditTail(a *fsmpb.Access, _ string) error {
	return validFilter(a.GetAuditTail().GetCaller(), "")
}

func validateThrottled(a *fsmpb.Access, _ string) error {
	return validSubject(a.GetThrottleSummary().GetSubject())
}

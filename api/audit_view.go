package api

import (
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// restrict narrows a query to the rows that the caller may see. This node must have applied the entry of the grant.
//
// The log grants an agent all rows of its ID, but a rule may have mapped that ID to another tenant before. So an agent gets only
// the rows of its present tenant. That comes from the state, since c.caller is outdated if this node lagged when the call arrived.
func (a *auditService) restrict(q audit.Query, c *call, grant *fsmpb.AuditGrant) (audit.Query, error) {
	q.Caller, q.TrustDomain, q.Tenant = grant.GetCaller(), a.replica.trustDomain, grant.GetTenant()
	if q.Tenant != "" {
		return q, nil
	}
	switch now, _ := a.replica.state().Caller(c.caller.ID); now.Class {
	case fsm.ClassAgent:
		q.Tenant, q.HideCanaries = now.Tenant, true
		return q, nil
	case fsm.ClassOperator, fsm.ClassAuditor:
		return q, nil
	default: // a later entry has removed or replaced its rule
		return audit.Query{}, errIdentityChanged
	}
}

package api

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// errUnknownIdentity tells a caller that no rule is for its ID, and how to get one. Operators see the ID
// in `hexrd identity refused`.
func errUnknownIdentity(id string, st *fsm.State) error {
	return refusal.New(codes.PermissionDenied, "UNKNOWN_IDENTITY", "no identity rule matches "+id+": "+howToAdmit(id, st))
}

// maxAgentName is the longest agent name that a pattern may take from a SPIFFE ID. Kubernetes service account names can be
// longer.
const maxAgentName = 63

// howToAdmit says what would admit an ID. For an ID in the form that SPIRE gives to pods, that is one
// pattern for all pods.
func howToAdmit(id string, st *fsm.State) string {
	trust, path, _ := strings.Cut(strings.TrimPrefix(id, "spiffe://"), "/")
	own, segments := trust == st.TrustDomain, strings.Split(path, "/")
	pod := len(segments) == 4 && segments[0] == "ns" && segments[2] == "sa"
	builtIn, _ := fsm.ParseCaller(id, st.TrustDomain)
	const ask = "ask an operator to run `hexrd identity add "
	switch {
	case len(id) > fsm.MaxID:
		return "it is longer than " + strconv.Itoa(fsm.MaxID) + " bytes; register the workload with a shorter ID"
	case own && segments[0] == "agent":
		return "agent IDs must have the form spiffe://" + trust + "/agent/TENANT/AGENT/ROLE; register the workload with such an ID"
	case st.Level < builtIn.Class.Level():
		return fmt.Sprintf("the class %s needs feature level %d; ask an operator to run `hexrd upgrade finish`", builtIn.Class, builtIn.Class.Level())
	case st.OIDCIssuerOf(id).GetKind() == oidcid.People:
		return howToAdmitPerson(id, st)
	case st.OIDCIssuerOf(id).GetKind() == "kubernetes" && strings.HasSuffix(st.OIDCIssuerOf(id).GetAudience(), "/broker"):
		return ask + id + " --broker TENANT/NAME`"
	case st.OIDCIssuerOf(id).GetKind() == "kubernetes" && len(segments[len(segments)-1]) <= maxAgentName:
		return ask + "'spiffe://" + trust + "/oidc/" + segments[1] + "/ns/{tenant}/sa/{agent}'`"
	case own && segments[0] == "hexr":
		return "IDs under /hexr must end with /operator/NAME, /auditor/NAME, /auditor/TENANT/NAME, /provisioner/TENANT/NAME, /broker/TENANT/NAME, /scraper/NAME, /witness/NAME, /keysync/NAME, /backup/NAME or /node/NODE-ID; register the workload with such an ID"
	case pod && !own:
		return ask + "'spiffe://" + trust + "/ns/{agent}/sa/*' --tenant TENANT`"
	case pod && len(segments[3]) <= maxAgentName:
		return ask + "'spiffe://" + trust + "/ns/{tenant}/sa/{agent}'`"
	}
	return ask + id + " --tenant TENANT --agent AGENT`"
}

// AddIdentity adds a rule that says what a SPIFFE ID, or a pattern of them, is taken for.
func (c *clusterService) AddIdentity(ctx context.Context, req *hexrv1.AddIdentityRequest) (*hexrv1.AddIdentityResponse, error) {
	given := req.GetRule()
	if given.GetClass() == fsm.ClassBackup.String() {
		if err := c.replica.requireLevel(ctx, fsm.ClassBackup.Level()); err != nil {
			return nil, err
		}
	}
	rule := &fsmpb.IdentityRule{
		Id: given.GetId(), Class: given.GetClass(), Tenant: given.GetTenant(), Agent: given.GetAgent(), Process: given.GetProcess(), Name: given.GetName(),
	}
	r, err := c.replica.decideForAll(ctx, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: rule}}})
	if r.GetReason() == fsmpb.Reason_REASON_LIST_FULL {
		return nil, errRulesFull(c.replica.state())
	}
	if err != nil {
		return nil, err
	}
	return &hexrv1.AddIdentityResponse{Rule: identityRule(r.GetIdentities().GetRules()[0])}, nil
}

func identityRule(r *fsmpb.IdentityRule) *hexrv1.IdentityRule {
	return &hexrv1.IdentityRule{
		Number: r.GetNumber(), Id: r.GetId(), Class: r.GetClass(), Tenant: r.GetTenant(), Agent: r.GetAgent(), Process: r.GetProcess(), Name: r.GetName(),
		CreatedAt: timestamp(r.GetCreatedAt()),
	}
}

// RemoveIdentity shuts out callers that the rule admitted, within seconds.
func (c *clusterService) RemoveIdentity(ctx context.Context, req *hexrv1.RemoveIdentityRequest) (*hexrv1.RemoveIdentityResponse, error) {
	if callOf(ctx).peer.isUpTo010() && wouldKeepRoles(req.GetId(), c.replica.state()) {
		return nil, errOldRemoval
	}
	_, _, err := c.replica.decide(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_IdentityRemove{IdentityRemove: &fsmpb.IdentityRemove{Id: req.GetId()}},
	})
	return &hexrv1.RemoveIdentityResponse{}, err
}

// ListIdentities returns the rules, and the IDs that were refused last.
func (c *clusterService) ListIdentities(ctx context.Context, _ *hexrv1.ListIdentitiesRequest) (*hexrv1.ListIdentitiesResponse, error) {
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_IdentitiesGet{IdentitiesGet: &fsmpb.IdentitiesGet{}}})
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.ListIdentitiesResponse{}
	for _, rule := range r.GetIdentities().GetRules() {
		resp.Rules = append(resp.Rules, identityRule(rule))
	}
	for _, refused := range r.GetIdentities().GetRefused() {
		resp.Refused = append(resp.Refused, &hexrv1.RefusedIdentity{Id: refused.GetId(), Time: timestamp(refused.GetTime()), Count: refused.GetCount()})
	}
	return resp, nil
}

// TestIdentity says what an ID is taken for, also right after a rule was added at another node.
func (c *clusterService) TestIdentity(ctx context.Context, req *hexrv1.TestIdentityRequest) (*hexrv1.TestIdentityResponse, error) {
	if _, _, err := c.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_IdentitiesGet{IdentitiesGet: &fsmpb.IdentitiesGet{}}}); err != nil {
		return nil, err
	}
	caller, err := c.replica.state().Caller(req.GetId())
	if err != nil {
		return &hexrv1.TestIdentityResponse{Hint: howToAdmit(req.GetId(), c.replica.state())}, nil
	}
	return &hexrv1.TestIdentityResponse{
		Class: caller.Class.String(), Tenant: caller.Tenant, Agent: caller.Agent, Process: caller.Process, Name: caller.Name, Rule: caller.Rule,
	}, nil
}

package ui

import (
	"context"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
)

// actions are the changes that a secret's page offers.
type actions struct {
	Rotate   bool
	Random   bool                  // a rotation to a random value
	Rollback []*hexrv1.VersionInfo // the versions to choose from
	Delete   bool
	Restore  bool
	Why      string // the viewer's other actions are missing
}

// standing is what decides a viewer's actions, besides the secret itself.
type standing struct {
	class      string
	earlier    []*hexrv1.VersionInfo // that still have a value
	shadowedBy string                // the scope of the secret that this agent gets instead; empty: it gets this one
	inFile     error                 // why a change would not reach the program
}

// actionsOn offers only what the cluster would allow, and what the program would get.
func actionsOn(s *hexrv1.SecretInfo, viewer standing) actions {
	isAgent := viewer.class == "agent"
	switch {
	case !mayWrite(viewer.class):
		return actions{Why: "An operator cannot change secrets. A provisioner of the tenant can."}
	case isAgent && (s.GetByProvisioner() || s.GetBinding() != nil || hexrv1.SplitID(s.GetScope()).Agent == ""):
		return actions{Why: "A provisioner stored this secret, so only a provisioner can change it."}
	case viewer.inFile != nil: // the stored secret can only be in the way
		return actions{Delete: calls.IsLive(s), Why: viewer.inFile.Error() + "."}
	case s.GetOnlyBinding():
		return actions{Why: "No version is left to change. To store another value, create a new secret at this path."}
	case s.GetDeletedAt() != nil && !s.GetVersionDeleted():
		return actions{Restore: true}
	case viewer.shadowedBy != "":
		return actions{Delete: true, Why: "You get the secret with this path that belongs to " + readers(viewer.shadowedBy) + ", so you can only delete this one."}
	case s.GetBinding().GetExchange().GetKind() == hexrv1.Exchange_REFRESH_TOKEN:
		return actions{Delete: true, Why: "A broker renews this grant, so you cannot rotate it or roll it back. To replace it, run `hexrd connect`."}
	}
	a := actions{Rollback: slices.DeleteFunc(slices.Clone(viewer.earlier), (*hexrv1.VersionInfo).GetBindingChanged), Delete: true}
	if len(a.Rollback) < len(viewer.earlier) {
		a.Why = "You cannot roll back to a version that was readable, or whose binding allowed more than today's."
	}
	switch {
	case s.GetRole() != nil:
		a.Why = "A cloud role has no value to rotate."
	case s.GetDestroyed() || s.GetVersionDeleted():
		a.Why = "There is no current version to rotate. To store another value, create a new secret at this path."
	default:
		a.Rotate, a.Random = true, !s.GetObject() && s.GetBinding() == nil
	}
	return a
}

// shadowOf returns the scope of the secret that an agent gets instead of s. It is empty for other viewers.
func (v *viewer) shadowOf(ctx context.Context, s *hexrv1.SecretInfo) string {
	if v.class() != "agent" {
		return ""
	}
	if found, _ := v.client.Describe(ctx, s.GetPath(), ""); found.GetScope() != s.GetScope() { // after an error, the cluster decides
		return found.GetScope()
	}
	return ""
}

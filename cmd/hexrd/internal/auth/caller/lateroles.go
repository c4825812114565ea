package caller

import (
	"context"
	"slices"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// WatchLateRoles reports the roles that a chosen caller has besides its own and the known ones, at each update of its SVIDs
// until ctx ends. SPIRE can issue a new pod's SVIDs seconds apart, and never says that they are complete.
// An ID that needs an identity rule is not reported, since it may as well be a mesh's.
func (c Caller) WatchLateRoles(ctx context.Context, known []spiffeid.ID, report func(role spiffeid.ID)) {
	if !c.hasOutsideAPI() {
		return
	}
	check := func(id spiffeid.ID) {
		isRole := id.MemberOf(c.id.TrustDomain()) && hexrv1.SplitID(id.String()).Agent != ""
		if isRole && id != c.id && !slices.Contains(known, id) {
			report(id)
		}
	}
	_ = workloadapi.WatchX509Context(ctx, eachID(check), workloadapi.WithAddr(c.WorkloadAPI()))
}

// eachID is a watcher that is called with each ID of each update.
type eachID func(spiffeid.ID)

func (f eachID) OnX509ContextUpdate(x *workloadapi.X509Context) {
	for _, svid := range x.SVIDs {
		f(svid.ID)
	}
}

// OnX509ContextWatchError leaves the report of a broken Workload API to the requests that need it.
func (eachID) OnX509ContextWatchError(error) {}

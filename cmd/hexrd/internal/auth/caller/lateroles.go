package caller

import (
	"context"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
)

// MayGainRoles reports whether more identities may arrive. SPIRE can issue a new pod's SVIDs seconds apart, and never says that
// they are complete. Identities that the user chose are complete from the start.
func (c Caller) MayGainRoles() bool { return c.hasOutsideAPI() }

// WatchOtherIdentities calls found with each of a chosen caller's OtherIdentities, one at a time. It does so at once and at each
// update of the SVIDs, until ctx ends.
func (c Caller) WatchOtherIdentities(ctx context.Context, found func(spiffeid.ID)) {
	update := func(ids []spiffeid.ID) {
		for _, id := range possibleRoles(c.id, ids) {
			found(id)
		}
	}
	_ = workloadapi.WatchX509Context(ctx, idWatcher(update), workloadapi.WithAddr(c.WorkloadAPI()))
}

// idWatcher is called with the IDs of each update.
type idWatcher func([]spiffeid.ID)

func (w idWatcher) OnX509ContextUpdate(x *workloadapi.X509Context) {
	var ids []spiffeid.ID
	for _, svid := range x.SVIDs {
		ids = append(ids, svid.ID)
	}
	w(ids)
}

// OnX509ContextWatchError leaves the report of a broken Workload API to the requests that need it.
func (idWatcher) OnX509ContextWatchError(error) {}

package caller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
)

// isChosen reports whether the caller's SVID is decided. hexrd's own Workload APIs list SVIDs in the user's order, while
// SPIRE's order differs from pod to pod.
func (c Caller) isChosen() bool { return !c.id.IsZero() || !c.hasOutsideAPI() }

// hasOutsideAPI reports whether the caller's identity comes from a Workload API other than hexrd's own.
func (c Caller) hasOutsideAPI() bool {
	return c.WorkloadAPI() != "" && c.DevDir == "" && !devproject.InSandbox() && !sharedSocket.MatchString(c.WorkloadAPI())
}

// Choose returns the caller with one of its Workload API's SVIDs, which it keeps if their order changes. Dial and Token
// choose by themselves, each time.
func (c Caller) Choose(ctx context.Context) (Caller, error) {
	cfg, err := c.ClientConfig()
	if err != nil || c.isChosen() {
		return c, err
	}
	ids, err := c.fetchIDs(ctx)
	if err != nil && status.Code(err) != codes.DeadlineExceeded {
		waited, dialErr := client.Dial(ctx, cfg) // it waits for SPIRE to learn of a new pod
		if dialErr != nil {
			return c, dialErr
		}
		_ = waited.Close()
		ids, err = c.fetchIDs(ctx)
	}
	if err != nil {
		return c, errNoSVIDs
	}
	return c.among(ctx, ids)
}

// among chooses the first of ids, with two exceptions. An ID that the cluster maps to nothing yields to one in hexrd's own
// forms, and a role yields to its agent's main.
func (c Caller) among(ctx context.Context, ids []spiffeid.ID) (Caller, error) {
	if len(ids) == 1 {
		return c.As(ids[0]), nil
	}
	domain := hexrv1.SplitID(cmp.Or(c.client.TrustDomain, ids[0].TrustDomain().Name())).TrustDomain
	ch := choice{Caller: c, domain: domain}
	id, name, err := ch.firstMapped(ctx, ids)
	if err == nil && name.Agent != "" && path.Base(name.Path) != "main" {
		id, err = ch.mainOf(ctx, id, name, ids)
	}
	return c.As(id), err
}

// choice is a caller that has several SVIDs.
type choice struct {
	Caller
	domain string // the cluster's trust domain
}

// firstMapped returns the first ID and what it maps to. If that is nothing, it prefers the first ID in hexrd's own forms.
func (c choice) firstMapped(ctx context.Context, ids []spiffeid.ID) (spiffeid.ID, hexrv1.ID, error) {
	own := slices.IndexFunc(ids, c.hasOwnForm)
	// Only a ready node says that an ID maps to nothing, but init and status must work without one.
	operates := own >= 0 && c.class == Operator && classOf(ids[own].Path()) == Operator
	if operates {
		c.client.Retries = len(c.client.Addrs)
	}
	name, err := c.takenFor(ctx, ids[0])
	unanswered := errors.Is(err, client.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)
	if operates && unanswered {
		err = nil
	}
	if err == nil && name.Path == "" && own >= 0 {
		return ids[own], hexrv1.SplitID(ids[own].String()), nil
	}
	return ids[0], name, err
}

// mainOf returns the main of a role's agent, or else the role. name is what the role maps to.
func (c choice) mainOf(ctx context.Context, role spiffeid.ID, name hexrv1.ID, ids []spiffeid.ID) (spiffeid.ID, error) {
	main := path.Dir(name.Path) + "/main"
	if i := slices.IndexFunc(ids, func(id spiffeid.ID) bool { return c.hasOwnForm(id) && id.Path() == main }); i >= 0 {
		return ids[i], nil
	}
	several := false
	for _, id := range ids {
		if id == role || !id.MemberOf(role.TrustDomain()) {
			continue
		}
		other, err := c.takenFor(ctx, id)
		switch {
		case calls.Reason(err) == "BLOCKED": // it may be any role, and must not stop the others
			several = true
		case err != nil || other.Path == main:
			return id, err
		case other != name && other.Scope() == name.Scope():
			several = true
		}
	}
	if several && c.log != nil {
		_, _ = fmt.Fprintf(c.log, "hexrd: this process has several roles and no usable main; using %s/%s/%s, but another replica may use "+
			"another role. To prevent that, register %[1]s/%[2]s/main for it\n", name.Tenant, name.Agent, path.Base(name.Path))
	}
	return role, nil
}

// takenFor returns what the cluster maps an ID to, which is zero for nothing. It asks a node only if a rule may apply.
func (c choice) takenFor(ctx context.Context, id spiffeid.ID) (hexrv1.ID, error) {
	if c.hasOwnForm(id) || len(c.client.Addrs) == 0 { // `hexrd jwt` works without a cluster
		return hexrv1.SplitID(id.String()), nil
	}
	asking, err := c.As(id).Dial(ctx)
	if err != nil {
		return hexrv1.ID{}, err
	}
	defer func() { _ = asking.Close() }()
	who, err := calls.WhoAmI(ctx, asking)
	if calls.Reason(err) == "UNKNOWN_IDENTITY" {
		return hexrv1.ID{}, nil
	}
	return hexrv1.SplitID(who.GetTakenFor()), err
}

// hasOwnForm reports whether id is one that no identity rule can remap.
func (c choice) hasOwnForm(id spiffeid.ID) bool {
	reserved := strings.HasPrefix(id.Path(), "/agent/") || strings.HasPrefix(id.Path(), "/hexr/")
	return reserved && id.TrustDomain().Name() == c.domain
}

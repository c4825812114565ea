package caller

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/workload"
)

// WorkloadTimeout bounds the wait for a Workload API that listens. SPIRE can need 10 s for a new pod, and `hexrd run` may have
// to wait for an election.
const WorkloadTimeout = 30 * time.Second

// ErrNotRegistered may pass, since SPIRE learns of a new process with a delay.
var ErrNotRegistered = fmt.Errorf("%w: the SPIFFE Workload API has no JWT-SVID for this process; check that it is registered", client.ErrUnauthenticated)

var errNoSVIDs = fmt.Errorf("%w: the SPIFFE Workload API returned no SVIDs; check that its agent is running", client.ErrUnauthenticated)

// WorkloadAPI returns the address that the caller's identity comes from, or "" if it comes from files or a login.
func (c Caller) WorkloadAPI() string { return c.client.Socket }

// As returns the caller with the Workload API's SVID id.
func (c Caller) As(id spiffeid.ID) Caller {
	c.id, c.client.IDPrefix = id, id.Path()
	return c
}

// OtherIdentities returns the caller's other identities, if they may be roles of a program.
func (c Caller) OtherIdentities(ctx context.Context) ([]spiffeid.ID, error) {
	if c.WorkloadAPI() == "" {
		return nil, nil
	}
	all, err := c.Identities(ctx)
	if err != nil {
		return nil, err
	}
	return all[1:], nil
}

// Identities returns the identity that the caller dials with, followed by OtherIdentities.
func (c Caller) Identities(ctx context.Context) ([]spiffeid.ID, error) {
	c, err := c.Choose(ctx)
	if err != nil {
		return nil, err
	}
	ids, err := c.fetchIDs(ctx)
	if err != nil {
		return nil, errNoSVIDs
	}
	own := cmp.Or(c.id, ids[0])
	return append([]spiffeid.ID{own}, possibleRoles(own, ids)...), nil
}

// possibleRoles returns those of ids that may be other roles of the program that has own.
func possibleRoles(own spiffeid.ID, ids []spiffeid.ID) (others []spiffeid.ID) {
	for _, id := range ids {
		if id != own && id.MemberOf(own.TrustDomain()) && classOf(id.Path()) == Agent {
			others = append(others, id)
		}
	}
	return others
}

// fetchIDs returns at least one ID, in the Workload API's order. Its error may quote an identity, so do not print it.
func (c Caller) fetchIDs(ctx context.Context) (ids []spiffeid.ID, _ error) {
	ctx, cancel := context.WithTimeout(ctx, WorkloadTimeout)
	defer cancel()
	svids, err := workloadapi.FetchX509SVIDs(ctx, workloadapi.WithAddr(c.WorkloadAPI()))
	if len(svids) == 0 {
		return nil, cmp.Or(err, errNoSVIDs)
	}
	for _, svid := range svids {
		ids = append(ids, svid.ID)
	}
	return ids, nil
}

// Token returns a JWT-SVID from the Workload API, for the identity that the caller dials with.
func (c Caller) Token(ctx context.Context, audience string) (string, error) {
	if !c.isChosen() {
		switch ids, err := c.fetchIDs(ctx); {
		case err == nil:
			if c, err = c.among(ctx, ids); err != nil {
				return "", err
			}
		case status.Code(err) != codes.Unimplemented: // a Workload API may serve only JWT-SVIDs
			return "", tokenError(err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, WorkloadTimeout)
	defer cancel()
	svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience, Subject: c.id}, workloadapi.WithAddr(c.WorkloadAPI()))
	if err != nil {
		return "", tokenError(err)
	}
	return svid.Marshal(), nil
}

// tokenError replaces an error of the Workload API with one that is safe to print.
func tokenError(err error) error {
	switch refusal := status.Convert(err); {
	case refusal.Code() == codes.PermissionDenied:
		return ErrNotRegistered
	case strings.HasPrefix(refusal.Message(), workload.NoToken): // the text of other servers may quote the identity
		return &client.Error{Code: refusal.Code(), Message: refusal.Message()}
	}
	return fmt.Errorf("%w: the SPIFFE Workload API returned no JWT-SVID; check that its agent is running and this process is registered", client.ErrUnauthenticated)
}

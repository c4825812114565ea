package caller

import (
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

// WorkloadAPI returns the address that the caller's identity comes from, or "" if it comes from files or a login.
func (c Caller) WorkloadAPI() string { return c.client.Socket }

// As returns the caller with the Workload API's SVID id instead of its first.
func (c Caller) As(id spiffeid.ID) Caller {
	c.id, c.client.IDPrefix = id, id.Path()
	return c
}

// OtherIdentities returns the caller's identities after the first, if they may be roles of a program.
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

// Identities returns the Workload API's first identity, followed by OtherIdentities.
func (c Caller) Identities(ctx context.Context) ([]spiffeid.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, WorkloadTimeout)
	defer cancel()
	svids, err := workloadapi.FetchX509SVIDs(ctx, workloadapi.WithAddr(c.WorkloadAPI()))
	if err != nil || len(svids) == 0 { // the error's text may quote an identity
		return nil, fmt.Errorf("%w: the SPIFFE Workload API returned no SVIDs; check that its agent is running", client.ErrUnauthenticated)
	}
	all := []spiffeid.ID{svids[0].ID}
	for _, svid := range svids[1:] {
		if svid.ID.MemberOf(svids[0].ID.TrustDomain()) && classOf(svid.ID.Path()) == Agent {
			all = append(all, svid.ID)
		}
	}
	return all, nil
}

// Token returns a JWT-SVID from the Workload API.
func (c Caller) Token(ctx context.Context, audience string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, WorkloadTimeout)
	defer cancel()
	svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience, Subject: c.id}, workloadapi.WithAddr(c.WorkloadAPI()))
	switch refusal := status.Convert(err); {
	case err == nil:
		return svid.Marshal(), nil
	case refusal.Code() == codes.PermissionDenied:
		return "", ErrNotRegistered
	case strings.HasPrefix(refusal.Message(), workload.NoToken): // the text of other servers may quote the identity
		return "", &client.Error{Code: refusal.Code(), Message: refusal.Message()}
	}
	return "", fmt.Errorf("%w: the SPIFFE Workload API returned no JWT-SVID; check that its agent is running and this process is registered", client.ErrUnauthenticated)
}

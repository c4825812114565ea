package caller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/workload"
)

// heldRole supplies a Workload API with the SVID of a client, which renews its login or rereads its files.
// After identify it is safe for concurrent use.
type heldRole struct {
	Role
	client  *client.Client
	cluster string // the nodes' trust domain, if configured
	log     io.Writer

	id       spiffeid.ID
	takenFor string
	last     atomic.Pointer[workload.Issued]
	failed   atomic.Bool // log has the current failure
}

func (h *heldRole) identify(ctx context.Context) error {
	who, err := calls.WhoAmI(ctx, h.client)
	if err != nil {
		return err
	}
	if h.takenFor = who.GetTakenFor(); who.GetClass() != string(Agent) {
		return calls.NotAgent(who)
	}
	svid, _, err := h.client.SVID()
	if err != nil {
		return err
	}
	h.id = svid.ID
	return h.load()
}

// issue returns the newest usable SVID. It logs why there is no better one, since the program can't see that reason.
func (h *heldRole) issue(ctx context.Context) workload.Issued {
	var refused error
	if h.cert == "" { // a call makes the client log in again if its SVID was revoked
		if _, err := h.client.WhoAmI(ctx); errors.Is(err, client.ErrUnauthenticated) {
			refused = err
		}
	}
	if err := errors.Join(refused, h.load()); !h.failed.Swap(err != nil) && err != nil {
		_, _ = fmt.Fprintln(h.log, "hexrd: cannot renew the program's identity:", h.locate(err))
	}
	return *h.last.Load()
}

// load replaces last if the client has a new SVID or bundle.
func (h *heldRole) load() error {
	svid, bundle, err := h.client.SVID()
	switch last := h.last.Load(); {
	case err != nil:
		return err
	case svid.ID != h.id: // clients that miss their ID would pick another role's SVID
		return errors.New("the credential now has another SPIFFE ID: restart the program")
	case h.cert != "" && time.Now().After(svid.Certificates[0].NotAfter):
		return errors.New("the certificate has expired: renew it with `hexrd cert renew`")
	case last != nil && last.SVID.Certificates[0].Equal(svid.Certificates[0]) && last.X509.Equal(bundle):
		return nil
	}
	next := &workload.Issued{SVID: svid, X509: bundle, JWT: jwtbundle.New(h.id.TrustDomain()), Token: h.brokerToken, Revocable: true}
	next.Replaced = func() bool { return h.load() == nil && h.last.Load() != next }
	if cluster, err := spiffeid.TrustDomainFromString(h.cluster); err == nil && !h.id.MemberOf(cluster) {
		next.Federated = []*spiffebundle.Bundle{spiffebundle.FromX509Authorities(cluster, bundle.X509Authorities())}
	}
	h.last.Store(next)
	return nil
}

func (h *heldRole) brokerToken(ctx context.Context, audience []string) (string, error) {
	if len(audience) != 1 {
		return "", errors.New("a JWT-SVID of a login or a certificate has one audience: the broker's SPIFFE ID")
	}
	token, err := h.client.BrokerToken(ctx, audience[0])
	if errors.Is(err, client.ErrUnavailable) {
		return "", status.Error(codes.Unavailable, err.Error())
	}
	return token, err
}

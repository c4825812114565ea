package caller

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/workload"
)

// Share returns a caller with c's identity that a child can use too. A child can't log in, so for a login Share serves a
// Workload API, which both processes then use. In that case stop is not nil, and must be called after the child exits.
func (c Caller) Share(ctx context.Context, log io.Writer) (_ Caller, stop func(), _ error) {
	if c.client.Socket != "" || c.client.CertFile != "" {
		return c, nil, nil
	}
	loggedIn, err := c.Dial(ctx)
	if err != nil {
		return c, nil, err
	}
	l, err := serveLogin(ctx, loggedIn, log)
	if err != nil {
		return c, nil, errors.Join(err, loggedIn.Close())
	}
	c.client.Socket, c.client.TokenFile, c.client.BundleFile = l.api.Address(), "", ""
	c.vars = maps.Clone(c.vars)
	c.vars[client.SocketEnv] = c.client.Socket
	return c, func() { _, _, _ = l.api.Close(), os.RemoveAll(l.dir), loggedIn.Close() }, nil
}

// login serves the identity of a client that has logged in, as a Workload API that only this user can open.
type login struct {
	client *client.Client
	log    io.Writer
	failed atomic.Bool // log has the current failure

	dir string
	api *workload.Server
}

// serveLogin starts the Workload API. ctx bounds only the start.
func serveLogin(ctx context.Context, c *client.Client, log io.Writer) (*login, error) {
	dir, err := os.MkdirTemp("", "hexrd-")
	if err != nil { // a pod with a read-only root file system still has /dev/shm
		if dir, _ = os.MkdirTemp("/dev/shm", "hexrd-"); dir == "" {
			return nil, fmt.Errorf("set TMPDIR to a writable directory for the program's Workload API: %w", err)
		}
	}
	l := &login{client: c, log: log, dir: dir}
	l.failed.Store(true) // the caller reports a failed start
	socket, err := filepath.Abs(filepath.Join(dir, "api"))
	if err == nil {
		l.api, err = workload.Serve(ctx, socket, l.issue)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return l, nil
}

// issue first makes a call, so that the client logs in again if its SVID was revoked.
func (l *login) issue(ctx context.Context) (workload.Issued, error) {
	if _, err := l.client.WhoAmI(ctx); err != nil {
		if errors.Is(err, client.ErrUnauthenticated) && !l.failed.Swap(true) { // the program can't see this reason
			_, _ = fmt.Fprintln(l.log, "hexrd: cannot renew the program's identity:", err)
		}
		return workload.Issued{}, err
	}
	l.failed.Store(false)
	svid, bundle, err := l.client.SVID()
	if err != nil {
		return workload.Issued{}, err
	}
	return workload.Issued{SVID: svid, X509: bundle, JWT: jwtbundle.New(svid.ID.TrustDomain()), Token: l.token, Revocable: true}, nil
}

func (l *login) token(ctx context.Context, audience []string) (string, error) {
	if len(audience) != 1 {
		return "", errors.New("a JWT-SVID of a login has one audience: the broker's SPIFFE ID")
	}
	token, err := l.client.BrokerToken(ctx, audience[0])
	if errors.Is(err, client.ErrUnavailable) {
		return "", status.Error(codes.Unavailable, err.Error())
	}
	return token, err
}

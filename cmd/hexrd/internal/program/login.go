package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/spiffe/go-spiffe/v2/bundle/jwtbundle"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/workload"
)

// Login serves the identity of a client that has logged in, as a Workload API that only this user can open.
type Login struct {
	client *client.Client
	log    io.Writer
	failed atomic.Bool // log has the current failure

	dir string
	api *workload.Server
}

// ServeLogin starts the Workload API. ctx bounds only the start. c must stay open until Close.
func ServeLogin(ctx context.Context, c *client.Client, log io.Writer) (*Login, error) {
	dir, err := os.MkdirTemp("", "hexrd-")
	if err != nil { // a pod with a read-only root file system still has /dev/shm
		if dir, _ = os.MkdirTemp("/dev/shm", "hexrd-"); dir == "" {
			return nil, fmt.Errorf("set TMPDIR to a writable directory for the program's Workload API: %w", err)
		}
	}
	l := &Login{client: c, log: log, dir: dir}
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

// Address is the value for SPIFFE_ENDPOINT_SOCKET.
func (l *Login) Address() string { return l.api.Address() }

// Close stops the Workload API and removes its socket.
func (l *Login) Close() error { return errors.Join(l.api.Close(), os.RemoveAll(l.dir)) }

// issue first makes a call, so that the client logs in again if its SVID was revoked.
func (l *Login) issue(ctx context.Context) (workload.Issued, error) {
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

func (l *Login) token(ctx context.Context, audience []string) (string, error) {
	if len(audience) != 1 {
		return "", errors.New("a JWT-SVID of a login has one audience: the broker's SPIFFE ID")
	}
	token, err := l.client.BrokerToken(ctx, audience[0])
	if errors.Is(err, client.ErrUnavailable) {
		return "", status.Error(codes.Unavailable, err.Error())
	}
	return token, err
}

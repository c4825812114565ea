package front

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// connectTime bounds a connection to one of a remote broker's addresses, with its handshake.
const connectTime = 5 * time.Second

// Remote is a broker on the network.
type Remote struct {
	Address string // HOST:PORT
	// ID is the only SPIFFE ID that the front accepts there, and the audience of its tokens. Any other holder of a broker's
	// certificate, such as a sidecar, could replay a token at the real broker.
	ID spiffeid.ID
	// Bundle returns the cluster's current CAs.
	Bundle func() (*x509bundle.Bundle, error)
}

// remoteDialer connects one front to a Remote. It keeps the address that worked, because a token's renewal and a query's
// cancellation must reach the process that has the stream.
type remoteDialer struct {
	Remote
	lookup func(ctx context.Context, host string) ([]string, error)

	mu     sync.Mutex
	kept   string    // IP:PORT
	expiry time.Time // of the first certificate to expire among the pool's connections; zero: it has none
	pools  int       // that were retired
}

// pool names the connections that new requests may reuse. The name changes with the address, and when a certificate expires.
func (d *remoteDialer) pool() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.expiry.IsZero() && time.Now().After(d.expiry) {
		d.pools, d.expiry = d.pools+1, time.Time{}
	}
	return "broker" + strconv.Itoa(d.pools)
}

// dial returns a connection whose server has proved to be the broker. Its error is a *client.Error.
func (d *remoteDialer) dial(ctx context.Context) (net.Conn, error) {
	d.mu.Lock()
	kept := d.kept
	d.mu.Unlock()
	conn, address, err := d.find(ctx, kept)
	if wrong, ok := errors.AsType[*client.Error](err); ok {
		return nil, wrong
	}
	if err != nil {
		return nil, wire.Unavailable("NO_BROKER", fmt.Sprintf("the broker at tls://%s is not responding (%v): "+
			"check that `hexrd broker --listen-tls` runs there, and that this machine can reach that port without a proxy", d.Address, err))
	}
	if !d.keep(kept, address, conn.ConnectionState().PeerCertificates[0].NotAfter) {
		_ = conn.Close()
		return d.dial(ctx)
	}
	return conn, nil
}

// keep records a connection, unless another dial has moved to a different address since this one read before.
func (d *remoteDialer) keep(before, address string, expiry time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.kept != before && d.kept != address {
		return false
	}
	if d.kept != "" && d.kept != address {
		d.pools, d.expiry = d.pools+1, time.Time{}
	}
	if d.kept = address; d.expiry.IsZero() || expiry.Before(d.expiry) {
		d.expiry = expiry
	}
	return true
}

// find tries the kept address, and then the host's others. If none works, it returns the first error.
func (d *remoteDialer) find(ctx context.Context, kept string) (conn *tls.Conn, address string, failure error) {
	if kept != "" {
		if conn, failure = d.connect(ctx, kept); failure == nil {
			return conn, kept, nil
		}
	}
	addresses, err := d.resolve(ctx)
	failure = cmp.Or(failure, err)
	for _, address := range slices.DeleteFunc(addresses, func(a string) bool { return a == kept }) {
		if conn, err = d.connect(ctx, address); err == nil {
			return conn, address, nil
		}
		failure = cmp.Or(failure, err)
	}
	return nil, "", failure
}

// resolve returns at least one IP:PORT, or an error.
func (d *remoteDialer) resolve(ctx context.Context) ([]string, error) {
	host, port, err := net.SplitHostPort(d.Address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, HoldTime)
	defer cancel()
	addresses, err := d.lookup(ctx, host)
	for i, ip := range addresses {
		addresses[i] = net.JoinHostPort(ip, port)
	}
	return addresses, err
}

func (r Remote) connect(ctx context.Context, address string) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	host, _, _ := net.SplitHostPort(r.Address)
	// An SVID names no host, so verify replaces the usual check. The server's name is for routers that pass TLS through.
	config := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: host, InsecureSkipVerify: true, VerifyConnection: r.verify}
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	if errors.As(err, new(tls.RecordHeaderError)) {
		return nil, r.mismatch("it does not speak TLS. Check the port")
	}
	if err != nil {
		return nil, err
	}
	return conn.(*tls.Conn), nil
}

// verify quotes nothing from a certificate that the cluster's CA has not signed.
func (r Remote) verify(state tls.ConnectionState) error {
	bundle, err := r.Bundle()
	if err != nil {
		return err
	}
	id, _, err := x509svid.Verify(state.PeerCertificates, bundle)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return r.mismatch("its certificate has expired or is not yet valid. Check this machine's clock, or have that certificate renewed")
	case err != nil:
		return r.mismatch("its certificate is not from this cluster's CA. Check the address, and that nothing on the way decrypts TLS. " +
			"For a run in the dev cluster, unset HEXR_BROKER")
	case id != r.ID:
		return r.mismatch("its certificate is for " + id.String() + ". Check the address: its host must be the name in the broker's certificate, " +
			"and the broker must belong to the agent's tenant")
	}
	return nil
}

func (r Remote) mismatch(why string) error {
	return &client.Error{Code: codes.FailedPrecondition, Reason: "WRONG_BROKER",
		Message: fmt.Sprintf("the server at tls://%s is not the broker %s, so nothing was sent to it: %s", r.Address, r.ID, why)}
}

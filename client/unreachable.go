package client

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// unreachable is the error of a call that was never sent, since there is no connection to the node.
type unreachable struct{ why string }

func (u unreachable) Error() string { return u.why }

// GRPCStatus lets callers treat it like a node's answer.
func (u unreachable) GRPCStatus() *status.Status { return status.New(codes.Unavailable, u.why) }

// asUnreachable keeps what explainDial said. Of any other error it says only that the connection
// broke.
func asUnreachable(err error) unreachable {
	u := unreachable{"the connection failed: check that the address is a hexrd node's"}
	_ = errors.As(err, &u)
	return u
}

// errNoHandshake marks an address that accepts a connection, and then closes it or stays silent. A load balancer does so while
// its node is gone or paused. An address whose lookup is still running gets the same mark, since it is not known to be down either.
var errNoHandshake = errors.New("no TLS handshake")

func brokeInHandshake(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write" || errors.Is(err, syscall.ECONNRESET)
	}
	return !errors.As(err, new(*net.DNSError)) && (errors.Is(err, io.EOF) || errors.Is(err, context.DeadlineExceeded))
}

// checkRenewal says what to do about a source without a valid SVID.
func checkRenewal(src source) string {
	switch src.(type) {
	case files:
		return "renew the certificate files, for example with `hexrd cert renew`"
	case *login:
		return "check that a current OIDC token is available, and that a node can be reached"
	}
	return "check the process that serves the Workload API"
}

// explainDial says why a connection failed, and what to check. It leaves out the texts of TLS
// errors, which may quote identities.
func explainDial(err error, src source) unreachable {
	var dns *net.DNSError
	var timeout net.Error
	var invalid x509.CertificateInvalidError
	svid, noSVID := src.GetX509SVID()
	switch {
	case noSVID != nil:
		return unreachable{"this process no longer has an SVID: " + checkRenewal(src)}
	case len(svid.Certificates) > 0 && time.Now().After(svid.Certificates[0].NotAfter):
		return unreachable{"this process's own SVID has expired: " + checkRenewal(src)}
	case errors.As(err, &dns) && dns.IsTimeout:
		return unreachable{"the host name's lookup timed out: check the name servers"}
	case errors.As(err, &dns):
		return unreachable{"unknown host name: check the address"}
	case errors.Is(err, syscall.ECONNREFUSED):
		return unreachable{"connection refused: check that the node is running"}
	case errors.Is(err, errNoTurn):
		return unreachable{errNoTurn.Error()}
	case errors.Is(err, errNotNode):
		return unreachable{errNotNode.Error()}
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return unreachable{"the node's certificate or its CA has expired: check certificate renewal on that node, and both clocks"}
	case isUnverified(err):
		return unreachable{"the node's certificate is not signed by a CA in this process's trust bundle: use the bundle of the cluster's trust domain"}
	case errors.As(err, &timeout) && timeout.Timeout():
		return unreachable{"the connection timed out: check the address and the firewall"}
	}
	return asUnreachable(err)
}

func isUnverified(err error) bool {
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	return errors.As(err, &unknown) || errors.As(err, &invalid)
}

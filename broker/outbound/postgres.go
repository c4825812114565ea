package outbound

import (
	"context"
	"crypto/x509"
	"errors"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/internal/postgres"
	"github.com/hexrdev/hexrd/client"
)

func (u Upstream) Databases() postgres.Network {
	u.Proxy.URL = ""
	return postgres.Network{Dial: u.Dial, CAs: u.CAs, Explain: explainDatabase}
}

// TryLogin logs in to a PostgreSQL target as a broker would, and disconnects. Its error has the text that a program would get.
func (u Upstream) TryLogin(ctx context.Context, t *hexrv1.Target, value client.Value) error {
	return u.Databases().Try(ctx, client.Used{Target: t, Value: value})
}

// explainDatabase is ExplainUpstream with fuller advice, because most databases have a private address or a private CA.
func explainDatabase(ctx context.Context, err error) error {
	const onLaptop = ". For the dev cluster, run `hexrd dev stop` and export "
	switch {
	case errors.Is(err, ErrPrivate):
		return &client.Error{Code: codes.PermissionDenied, Reason: "PRIVATE_ADDRESS",
			Message: "the database server has a private address: start the broker with --private CIDR, such as 10.0.0.0/8" + onLaptop + "HEXRD_PRIVATE=CIDR"}
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return &client.Error{Code: codes.FailedPrecondition, Reason: "CERTIFICATE",
			Message: "the database server's certificate is from an unknown CA: add sslrootcert=FILE to the URL and put or import it again " +
				"(that needs the password: see docs/leaving.md), or start the broker with --upstream-ca FILE" + onLaptop + "HEXRD_UPSTREAM_CA=FILE"}
	case errors.As(err, new(x509.CertificateInvalidError)):
		return &client.Error{Code: codes.FailedPrecondition, Reason: "CERTIFICATE",
			Message: "the database server's certificate or its CA has expired, or is not valid for a server: renew it, and check the broker's clock"}
	case errors.As(err, new(x509.HostnameError)):
		return &client.Error{Code: codes.FailedPrecondition, Reason: "CERTIFICATE",
			Message: "the database server's certificate is not for the binding's host: put the secret with --to and one of the certificate's subject alternative names"}
	}
	return ExplainUpstream(ctx, err)
}

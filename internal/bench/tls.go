package bench

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// TLS is mutual TLS for what hexrd is compared with. Both ends verify a SPIFFE ID, as hexrd and its clients do.
type TLS struct{ Client, Server *tls.Config }

// LoadTLS reads the SVID and the bundle from the files that id names.
func LoadTLS(id client.Config) (TLS, error) {
	cert, certErr := textfile.Read(id.CertFile)
	key, keyErr := textfile.Read(id.KeyFile)
	authorities, bundleErr := textfile.Read(id.BundleFile)
	if err := errors.Join(certErr, keyErr, bundleErr); err != nil {
		return TLS{}, err
	}
	svid, err := certpem.SVID(cert, key)
	if err != nil {
		return TLS{}, fmt.Errorf("%s and %s: %w", id.CertFile, id.KeyFile, err)
	}
	bundle, err := x509bundle.Parse(svid.ID.TrustDomain(), authorities)
	if err != nil {
		return TLS{}, fmt.Errorf("%s can't be read as PEM certificates", id.BundleFile)
	}
	members := tlsconfig.AuthorizeMemberOf(svid.ID.TrustDomain())
	t := TLS{Client: tlsconfig.MTLSClientConfig(svid, bundle, members), Server: tlsconfig.MTLSServerConfig(svid, bundle, members)}
	t.Client.MinVersion, t.Server.MinVersion = tls.VersionTLS13, tls.VersionTLS13
	return t, nil
}

package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// tlsConfig trusts only the target's CA, if it has one.
func (n Network) tlsConfig(t *hexrv1.Target) *tls.Config {
	roots := n.CAs
	if t.GetCa() != "" {
		roots = x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(t.GetCa())) // an empty pool trusts nobody
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: t.GetHost(),
		InsecureSkipVerify: true, // VerifyConnection checks the chain and the name
		VerifyConnection:   func(s tls.ConnectionState) error { return verify(s.PeerCertificates, t.GetHost(), roots) },
	}
}

// verify makes the checks of package tls, but ignores a dot at the end of a certificate's names. Cloud SQL's have one.
func verify(chain []*x509.Certificate, host string, roots *x509.CertPool) error {
	leaf := *chain[0] // package tls refuses an empty chain, and shares its certificates between connections
	leaf.DNSNames = nil
	for _, name := range chain[0].DNSNames {
		leaf.DNSNames = append(leaf.DNSNames, strings.TrimSuffix(name, "."))
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	if _, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: intermediates}); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

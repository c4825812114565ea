package front

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
)

// tunnelCA signs what the front presents inside of tunnels. The program alone trusts it, for some names
// alone.
type tunnelCA struct {
	key  crypto.PrivateKey
	cert *x509.Certificate
	pem  []byte
}

const (
	tunnelCALife   = 10 * 365 * 24 * time.Hour // the program finds no other one while it runs
	tunnelLeafLife = 24 * time.Hour            // each handshake has its own
)

// newTunnelCA makes a CA for these DNS names, or for all if there are none. If key is nil, it gets a new one.
func newTunnelCA(names []string, key *ecdsa.PrivateKey) (*tunnelCA, error) {
	front := []*net.IPNet{{IP: net.ParseIP(frontIP).To4(), Mask: net.CIDRMask(32, 32)}}
	template := x509.Certificate{
		Subject:   pkix.Name{CommonName: "hexrd run"},
		NotBefore: certpem.LongAgo(), NotAfter: time.Now().Add(tunnelCALife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		PermittedDNSDomainsCritical: true, PermittedDNSDomains: names, PermittedIPRanges: front,
	}
	pair, err := certpem.SelfSigned(template, key)
	if err != nil {
		return nil, err
	}
	return &tunnelCA{key: pair.PrivateKey, cert: pair.Leaf, pem: certpem.Encode(pair.Leaf.Raw)}, nil
}

// config presents a certificate for one name, whichever the program asks for.
func (ca *tunnelCA) config(name string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		leaf := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
			NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(tunnelLeafLife),
			KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		}
		if name == frontIP { // OpenSSL would check a common name with dots against the CA's DNS names
			leaf.Subject.CommonName, leaf.DNSNames, leaf.IPAddresses = "hexrd front", nil, []net.IP{net.ParseIP(name)}
		}
		der, err := x509.CreateCertificate(rand.Reader, leaf, ca.cert, ca.cert.PublicKey, ca.key)
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: ca.key}, err
	}}
}

package broker

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

// tunnelCA signs what the front presents inside of tunnels. The program alone trusts it, for some names
// alone, and its key stays in memory.
type tunnelCA struct {
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
	pem  []byte
}

const (
	tunnelCALife   = 10 * 365 * 24 * time.Hour // the program finds no other one while it runs
	tunnelLeafLife = 24 * time.Hour            // each handshake has its own
)

// newTunnelCA makes a CA for these DNS names, or for all if there are none.
func newTunnelCA(names []string) (*tunnelCA, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	ca := &tunnelCA{key: key}
	front := []*net.IPNet{{IP: net.ParseIP(frontIP).To4(), Mask: net.CIDRMask(32, 32)}}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "hexrd run"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(tunnelCALife),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		PermittedDNSDomainsCritical: true, PermittedDNSDomains: names, PermittedIPRanges: front,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	ca.pem = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	ca.cert, err = x509.ParseCertificate(der)
	return ca, err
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
		der, err := x509.CreateCertificate(rand.Reader, leaf, ca.cert, ca.key.Public(), ca.key)
		return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: ca.key}, err
	}}
}

package program

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
)

// LoopbackTLS returns the TLS of a local port, and its self-signed certificate as PEM. That is no CA, so trusting it affects no other host.
func LoopbackTLS() (_ *tls.Config, certificate []byte, _ error) {
	return portTLS("", nil)
}

// portTLS is LoopbackTLS with an optional second host name and lasting key.
func portTLS(host string, key *ecdsa.PrivateKey) (_ *tls.Config, certificate []byte, _ error) {
	template := x509.Certificate{
		Subject:     pkix.Name{CommonName: "hexrd database port"},
		DNSNames:    []string{"localhost"}, // Node checks this name on a socket that it opened by address
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
		NotBefore:   certpem.LongAgo(), NotAfter: time.Now().AddDate(10, 0, 0),
		BasicConstraintsValid: true, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if host != "" {
		template.DNSNames = append(template.DNSNames, host)
	}
	pair, err := certpem.SelfSigned(template, key)
	if err != nil {
		return nil, nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
	return config, certpem.Encode(pair.Leaf.Raw), nil
}

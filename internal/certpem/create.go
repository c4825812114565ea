package certpem

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"time"
)

// New creates a key and its certificate, which ca signs. If ca is nil, the certificate is self-signed.
func New(template *x509.Certificate, ca *tls.Certificate) (tls.Certificate, error) {
	key, _, err := NewKey()
	if err != nil {
		return tls.Certificate{}, err
	}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, Leaf: leaf, PrivateKey: key}, err
}

// LongAgo is the NotBefore of a certificate that must stay valid if the clock is set back.
func LongAgo() time.Time { return time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC) }

// NoExpiry is the NotAfter of a certificate that never expires (RFC 5280, 4.1.2.5).
func NoExpiry() time.Time { return time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) }

// SelfSigned is New without a CA, if key is nil. Otherwise the same template and key always give the same certificate, which has no expiry.
func SelfSigned(template x509.Certificate, key *ecdsa.PrivateKey) (tls.Certificate, error) {
	if key == nil {
		return New(&template, nil)
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return tls.Certificate{}, err
	}
	template.SerialNumber = new(big.Int).SetBytes(public[:16])
	template.NotBefore, template.NotAfter = LongAgo(), NoExpiry()
	der, err := x509.CreateCertificate(nil, &template, &template, key.Public(), key) // signs as in RFC 6979
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, Leaf: leaf, PrivateKey: key}, err
}

// NewKey creates a P-256 key, and also returns it as PKCS #8 in PEM.
func NewKey() (key crypto.Signer, encoded []byte, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}

// Encode returns a DER certificate as PEM.
func Encode(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

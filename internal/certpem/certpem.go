// Package certpem creates certificates and keys, and reads them as OpenSSL, cert-manager and other CAs write them. Blocks of other
// types are ignored, so one file may hold both. Errors quote neither the files nor an identity.
package certpem

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

var (
	errNoCertificate = errors.New("the certificate file has no valid PEM block CERTIFICATE")
	errNoKey         = errors.New("the key file has no PEM block PRIVATE KEY, RSA PRIVATE KEY or EC PRIVATE KEY")
	errEncrypted     = errors.New("the key is encrypted: decrypt it with `openssl pkey -in KEY -out NEW`")
	errMismatch      = errors.New("the key does not match the certificate, or is not a valid RSA, ECDSA or Ed25519 key")
	errNotSVID       = errors.New("the certificate is not an X.509-SVID (one spiffe:// URI, CA:FALSE, key usage digitalSignature)")
)

// Leaf returns the first certificate.
func Leaf(chain []byte) (*x509.Certificate, error) {
	if block := first(chain, "CERTIFICATE"); block != nil {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			return leaf, nil
		}
	}
	return nil, errNoCertificate
}

// KeyPair returns a chain with its key, which is unencrypted PKCS#8, PKCS#1 or SEC 1.
func KeyPair(chain, key []byte) (pair tls.Certificate, err error) {
	if _, err := Leaf(chain); err != nil {
		return pair, err
	}
	block := first(key, "PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY")
	switch {
	case block == nil && first(key, "ENCRYPTED PRIVATE KEY") == nil:
		return pair, errNoKey
	case block == nil || block.Headers["DEK-Info"] != "":
		return pair, errEncrypted
	}
	if pair, err = tls.X509KeyPair(chain, pem.EncodeToMemory(block)); err != nil {
		return pair, errMismatch
	}
	return pair, nil
}

// SVID is KeyPair for an X.509-SVID that can call a node.
func SVID(chain, key []byte) (*x509svid.SVID, error) {
	if leaf, err := Leaf(chain); err == nil && leaf.IsCA { // the bundle was given, so the key is not at fault
		return nil, errNotSVID
	}
	pair, err := KeyPair(chain, key)
	if err != nil {
		return nil, err
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey) // the only form that go-spiffe reads
	if err != nil {
		return nil, errMismatch
	}
	svid, err := x509svid.ParseRaw(bytes.Join(pair.Certificate, nil), pkcs8)
	if err != nil {
		return nil, errNotSVID
	}
	if err := CheckUsage(svid.Certificates[0], x509.ExtKeyUsageClientAuth); err != nil {
		return nil, err
	}
	return svid, nil
}

// CheckUsage fails unless a leaf allows an extended key usage. A leaf that lists none allows all.
func CheckUsage(leaf *x509.Certificate, use x509.ExtKeyUsage) error {
	if len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 ||
		slices.Contains(leaf.ExtKeyUsage, use) || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return nil
	}
	return fmt.Errorf("the certificate's extended key usage lacks %s: have it issued with both clientAuth and serverAuth", use)
}

func first(text []byte, types ...string) *pem.Block {
	block, rest := pem.Decode(text)
	for block != nil && !slices.Contains(types, block.Type) {
		block, rest = pem.Decode(rest)
	}
	return block
}

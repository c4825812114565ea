package certdir

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Certify returns a certificate like c, as PEM, for a PKIX public key that was made elsewhere. A ttl of zero keeps c's lifetime.
// It writes nothing.
func (ca *CA) Certify(c Certificate, publicKey []byte, ttl time.Duration) (_ []byte, err error) {
	if !ca.trusts(c.leaf) {
		return nil, fmt.Errorf("the certificate in %s comes from another CA", c.Dir)
	}
	subject := *c.leaf
	if subject.PublicKey, err = x509.ParsePKIXPublicKey(publicKey); err != nil {
		return nil, err
	}
	return ca.sign(&subject, cmp.Or(ttl, lifetime(c.leaf)))
}

// HasKey reports whether the certificate's directory has a private key.
func (c Certificate) HasKey() bool {
	_, err := os.Lstat(filepath.Join(c.Dir, KeyFile))
	return err == nil
}

// Supersede replaces the certificate with one from Certify, and deletes the private key, which no longer matches. It does match if
// the host shares this directory, and then it is the only copy.
func (c Certificate) Supersede(cert []byte) (Certificate, error) {
	next, err := write(c.Dir, map[string][]byte{CertFile: cert})
	if err != nil {
		return c, err
	}
	keyFile := filepath.Join(c.Dir, KeyFile)
	key, _ := textfile.ReadRegular(keyFile)
	if _, mismatch := certpem.KeyPair(cert, key); mismatch == nil {
		return next, nil
	}
	if err := os.Remove(keyFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return next, err
	}
	return next, durable.SyncDir(c.Dir)
}

package trust

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/internal/certpem"
)

const keychainTimeout = 2 * time.Second

// Keychain returns the CAs that macOS trusts besides the known ones. Both are PEM.
func Keychain(ctx context.Context, known []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, keychainTimeout)
	defer cancel()
	builtIn, err := listCertificates(ctx, "/System/Library/Keychains/SystemRootCertificates.keychain")
	if err != nil {
		return nil, err
	}
	keychains := []string{"/Library/Keychains/System.keychain"}
	if home, err := os.UserHomeDir(); err == nil {
		keychains = append(keychains, filepath.Join(home, "Library/Keychains/login.keychain-db"))
	}
	added, err := listCertificates(ctx, keychains...)
	if err != nil {
		return nil, err
	}
	return trustedCAs(ctx, builtIn, added, known, nil)
}

func listCertificates(ctx context.Context, keychains ...string) ([]byte, error) {
	return exec.CommandContext(ctx, "/usr/bin/security", append([]string{"find-certificate", "-a", "-p"}, keychains...)...).Output()
}

// trustedCAs verifies each added CA against roots, because keychains also hold certificates that nobody trusts. It cannot verify
// the built-in ones: macOS would apply its rules for a public server's certificate, which no root meets.
func trustedCAs(ctx context.Context, builtIn, added, known []byte, roots *x509.CertPool) (trusted []byte, _ error) {
	for _, cert := range unknownCAs(builtIn, known) {
		trusted = append(trusted, certpem.Encode(cert.Raw)...)
	}
	for _, cert := range unknownCAs(added, known) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if _, err := cert.Verify(x509.VerifyOptions{Roots: roots}); err == nil {
			trusted = append(trusted, certpem.Encode(cert.Raw)...)
		}
	}
	return trusted, nil
}

// unknownCAs returns the listed CAs that are neither known nor expired.
func unknownCAs(listed, known []byte) (cas []*x509.Certificate) {
	for block, rest := pem.Decode(listed); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err == nil && cert.IsCA && time.Now().Before(cert.NotAfter) && !bytes.Contains(known, pem.EncodeToMemory(block)) {
			cas = append(cas, cert)
		}
	}
	return cas
}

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
)

const keychainTimeout = 2 * time.Second

// Keychain returns the CAs that macOS trusts besides the known ones. Both are PEM.
func Keychain(ctx context.Context, known []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, keychainTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/usr/bin/security", "find-certificate", "-a", "-p",
		"/System/Library/Keychains/SystemRootCertificates.keychain", "/Library/Keychains/System.keychain")
	if home, err := os.UserHomeDir(); err == nil {
		cmd.Args = append(cmd.Args, filepath.Join(home, "Library/Keychains/login.keychain-db"))
	}
	listed, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	return trustedCAs(ctx, listed, known, nil)
}

// trustedCAs verifies each new CA against roots, because keychains also hold certificates that nobody trusts.
func trustedCAs(ctx context.Context, listed, known []byte, roots *x509.CertPool) (trusted []byte, _ error) {
	for block, rest := pem.Decode(listed); block != nil; block, rest = pem.Decode(rest) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		text := pem.EncodeToMemory(block)
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && cert.IsCA && !bytes.Contains(known, text) {
			if _, err := cert.Verify(x509.VerifyOptions{Roots: roots}); err == nil {
				trusted = append(trusted, text...)
			}
		}
	}
	return trusted, nil
}

package importer

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// vaultTLS reads the TLS variables of the vault command. env takes a name without its VAULT_.
func vaultTLS(env func(string) string) (*tls.Config, error) {
	roots, err := vaultRoots(env)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{ServerName: env("TLS_SERVER_NAME"), RootCAs: roots}
	if env("CLIENT_CERT")+env("CLIENT_KEY") == "" {
		return config, nil
	}
	chain, chainErr := textfile.Read(env("CLIENT_CERT"))
	key, keyErr := textfile.Read(env("CLIENT_KEY"))
	pair, err := certpem.KeyPair(chain, key)
	if err = cmp.Or(errors.Unwrap(chainErr), errors.Unwrap(keyErr), err); err != nil { // without the path, which may be the key itself
		return nil, fmt.Errorf("VAULT_CLIENT_CERT and VAULT_CLIENT_KEY must name a certificate file and its key file: %w", err)
	}
	// Like vault, present it whichever CAs the server asks for.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, nil
}

// vaultRoots returns the CAs of the first variable that is set, or nil for the system's.
func vaultRoots(env func(string) string) (*x509.CertPool, error) {
	for _, source := range []struct {
		name string
		read func(string) ([]byte, error)
	}{
		{"CACERT", textfile.Read},
		{"CACERT_BYTES", func(text string) ([]byte, error) { return []byte(text), nil }},
		{"CAPATH", readTree},
	} {
		if env(source.name) == "" {
			continue
		}
		text, err := source.read(env(source.name))
		if roots := x509.NewCertPool(); err == nil && roots.AppendCertsFromPEM(text) {
			return roots, nil
		}
		return nil, fmt.Errorf("VAULT_%s: %w", source.name, cmp.Or(err, errors.New("it has no PEM certificate")))
	}
	return nil, nil
}

// readTree joins the readable text files at or below a path. CA directories also hold keystores and links to directories.
func readTree(root string) (joined []byte, err error) {
	if root, err = filepath.EvalSymlinks(root); err != nil {
		return nil, err
	}
	err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		text, _ := textfile.ReadRegular(path)
		joined = append(append(joined, text...), '\n')
		return err
	})
	return joined, err
}

// Package certdir manages the directory of `hexrd cert`: a CA that stays outside the cluster, and the certificates that it issued.
//
//	ca.pem, ca.key
//	NAME/cert.pem, key.pem, ca.pem    one directory for each identity
//	NAME/hexrd.yaml, join-token       only for nodes
//	NAME/installed.yaml               after `hexrd install --ssh`, instead of key.pem
//	operators.json                    the operators that a renewal expects
package certdir

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// The names of the files.
const (
	BundleFile = "ca.pem"
	CAKeyFile  = "ca.key"
	CertFile   = "cert.pem"
	KeyFile    = "key.pem"
	configFile = "hexrd.yaml"
	tokenFile  = "join-token"

	RecordFile    = "installed.yaml"
	OperatorsFile = "operators.json"
)

const (
	year     = 365 * 24 * time.Hour
	caTTL    = 10 * year
	backdate = issuetime.MaxBackdate // for machines whose clocks are behind
)

// CA issues certificates into its directory.
type CA struct {
	TrustDomain spiffeid.TrustDomain

	dir    string
	bundle []byte // the CA's certificate comes first; others may follow while a CA is being replaced
	pair   tls.Certificate
}

// Create writes a new CA and its first certificates. It writes nothing if that would replace a file.
func Create(dir, keyFile string, p Plan) ([]Certificate, error) {
	paths := []string{filepath.Join(dir, BundleFile), keyFile}
	for _, r := range p.Requests {
		paths = append(paths, filepath.Join(dir, r.Name))
	}
	if err := requireUnused(paths...); err != nil {
		return nil, err
	}
	key, keyPEM, err := certpem.NewKey()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: issuetime.CAName, SerialNumber: rand.Text()},
		NotBefore: now.Add(-backdate), NotAfter: now.Add(caTTL), URIs: []*url.URL{p.TrustDomain.ID().URL()},
		BasicConstraintsValid: true, IsCA: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(dir); err != nil {
		return nil, err
	}
	if err := durable.WriteFile(keyFile, keyPEM); err != nil {
		return nil, err
	}
	if err := durable.WriteFile(filepath.Join(dir, BundleFile), append(certpem.Encode(der), p.oldCAs...)); err != nil {
		return nil, err
	}
	ca, err := Open(dir, keyFile)
	if err != nil {
		return nil, err
	}
	return ca.Issue(p.Requests...)
}

// IsCADir reports whether a directory has a CA's bundle.
func IsCADir(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, BundleFile))
	return err == nil
}

// Open reads the CA of a directory.
func Open(dir, keyFile string) (*CA, error) {
	bundle, err := textfile.Read(filepath.Join(dir, BundleFile))
	if err != nil {
		return nil, fmt.Errorf("%w: set --dir to the directory of `hexrd cert init`", err)
	}
	key, err := textfile.Read(keyFile)
	if err != nil {
		return nil, fmt.Errorf("%w: if the CA's key is stored elsewhere, set --ca-key", err)
	}
	ca := &CA{dir: dir, bundle: bundle}
	if ca.pair, err = certpem.KeyPair(bundle, key); err != nil {
		return nil, fmt.Errorf("%s is not the key of the first certificate in %s: %w", keyFile, BundleFile, err)
	}
	switch cert := ca.pair.Leaf; {
	case !cert.IsCA || len(cert.URIs) != 1:
		return nil, fmt.Errorf("%s is not a CA with a spiffe:// URI", BundleFile)
	case time.Now().After(cert.NotAfter):
		return nil, errors.New("the CA has expired: replace it with `hexrd cert init --from OLD --dir NEW`")
	}
	ca.TrustDomain, err = spiffeid.TrustDomainFromURI(ca.pair.Leaf.URIs[0])
	return ca, err
}

// sign returns an X.509-SVID with the key and the alternative names of subject. It expires no later than the CA.
func (ca *CA) sign(subject *x509.Certificate, ttl time.Duration) ([]byte, error) {
	now := time.Now()
	template := &x509.Certificate{
		Subject:   issuetime.Subject(now),
		NotBefore: now.Add(-backdate), NotAfter: now.Add(min(ttl, ca.pair.Leaf.NotAfter.Sub(now))),
		URIs: subject.URIs, DNSNames: subject.DNSNames, IPAddresses: subject.IPAddresses,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.pair.Leaf, subject.PublicKey, ca.pair.PrivateKey)
	return certpem.Encode(der), err
}

// trusts reports whether a CA in the bundle signed a certificate, which may have expired.
func (ca *CA) trusts(cert *x509.Certificate) bool {
	for _, der := range ca.pair.Certificate {
		if issuer, err := x509.ParseCertificate(der); err == nil && cert.CheckSignatureFrom(issuer) == nil {
			return true
		}
	}
	return false
}

// requireUnused returns fs.ErrExist if a path exists or appears twice.
func requireUnused(paths ...string) error {
	seen := map[string]bool{}
	for _, path := range paths {
		switch _, err := os.Lstat(path); {
		case err == nil || seen[path]:
			return fmt.Errorf("%s: %w", path, fs.ErrExist)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
		seen[path] = true
	}
	return nil
}

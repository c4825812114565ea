package certdir

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/jointoken"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Request describes an identity's directory.
type Request struct {
	Name string // of the directory
	TTL  time.Duration

	id     spiffeid.ID
	caller fsm.Caller

	// Only nodes have these.
	hosts   []string // for clients that verify host names
	address string   // empty: the node needs no config file
	token   bool     // for `hexrd init --from` to register
}

// NewRequest parses an identity as `hexrd dev exec` does. It accepts only IDs that need no identity rule, so it catches typos.
func NewRequest(td spiffeid.TrustDomain, identity string, ttl time.Duration) (r Request, err error) {
	if r.id, err = dev.ParseID(td, identity); err != nil {
		return r, err
	}
	if r.caller, err = fsm.ParseCaller(r.id.String(), td.Name()); err != nil {
		return r, fmt.Errorf("%s is not a valid identity: `hexrd cert issue --help` lists the forms", r.id)
	}
	c := r.caller
	r.TTL, r.Name = ttl, strings.ReplaceAll(strings.TrimSuffix(path.Join(c.Tenant, c.Agent, c.Process, c.Name), "/main"), "/", "-")
	return r, nil
}

// Certificate is an issued certificate.
type Certificate struct {
	Dir       string    `json:"directory"`
	ID        string    `json:"spiffe_id"`
	ExpiresAt time.Time `json:"expires_at"`

	caller fsm.Caller
	leaf   *x509.Certificate
}

// Issue writes a new directory for each request.
func (ca *CA) Issue(requests ...Request) ([]Certificate, error) {
	var issued []Certificate
	for _, r := range requests {
		dir := filepath.Join(ca.dir, r.Name)
		if err := requireUnused(dir); err != nil {
			return nil, err
		}
		files, err := ca.files(r, requests)
		if err != nil {
			return nil, err
		}
		cert, err := write(dir, files)
		if err != nil {
			return nil, errors.Join(err, os.RemoveAll(dir))
		}
		issued = append(issued, cert)
	}
	return issued, nil
}

// files returns the content of r's directory. A node joins the other nodes of its batch.
func (ca *CA) files(r Request, batch []Request) (map[string][]byte, error) {
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	subject := &x509.Certificate{PublicKey: key.Public(), URIs: []*url.URL{r.id.URL()}}
	for _, host := range r.hosts {
		if ip := net.ParseIP(host); ip != nil {
			subject.IPAddresses = append(subject.IPAddresses, ip)
		} else {
			subject.DNSNames = append(subject.DNSNames, host)
		}
	}
	files := map[string][]byte{BundleFile: ca.bundle, KeyFile: keyPEM}
	if files[CertFile], err = ca.sign(subject, r.TTL); err != nil {
		return nil, err
	}
	if r.token {
		files[tokenFile] = []byte(jointoken.New() + "\n")
	}
	if r.address != "" {
		files[configFile], err = ca.config(r, batch)
	}
	return files, err
}

// Renew replaces the named certificates, or all if there are no names. They keep their keys, so no secret has to be copied again.
// With a ttl of zero, each keeps its lifetime.
func (ca *CA) Renew(names []string, ttl time.Duration) ([]Certificate, error) {
	certs, err := list(ca.dir, names...)
	if err != nil {
		return nil, err
	}
	for _, c := range certs {
		if !ca.trusts(c.leaf) {
			return nil, fmt.Errorf("the certificate in %s comes from another CA, so nothing was renewed", c.Dir)
		}
	}
	for i, c := range certs {
		renewed, err := ca.sign(c.leaf, cmp.Or(ttl, c.leaf.NotAfter.Sub(c.leaf.NotBefore)-backdate))
		if err != nil {
			return nil, err
		}
		if certs[i], err = write(c.Dir, map[string][]byte{CertFile: renewed, BundleFile: ca.bundle}); err != nil {
			return nil, err
		}
	}
	return certs, nil
}

func write(dir string, files map[string][]byte) (Certificate, error) {
	if err := durable.MakeDir(dir); err != nil {
		return Certificate{}, err
	}
	for name, data := range files {
		if err := durable.WriteFile(filepath.Join(dir, name), data); err != nil {
			return Certificate{}, err
		}
	}
	return read(dir)
}

// list reads the named certificates, or all if there are no names.
func list(dir string, names ...string) (certs []Certificate, err error) {
	if len(names) == 0 {
		names = holding(dir, CertFile)
	}
	for _, name := range names {
		cert, err := read(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		certs = append(certs, cert)
	}
	return certs, nil
}

// holding returns the sorted names of the subdirectories that contain a file.
func holding(dir, file string) []string {
	names, _ := fs.Glob(os.DirFS(dir), "*/"+file) // fails only for a malformed pattern
	for i := range names {
		names[i] = path.Dir(names[i])
	}
	return names
}

func read(dir string) (Certificate, error) {
	file := filepath.Join(dir, CertFile)
	data, err := textfile.ReadRegular(file)
	if err != nil {
		return Certificate{}, err
	}
	if block, _ := pem.Decode(data); block != nil {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil && len(leaf.URIs) == 1 {
			if caller, err := fsm.ParseCaller(leaf.URIs[0].String(), leaf.URIs[0].Host); err == nil {
				return Certificate{Dir: dir, ID: caller.ID, ExpiresAt: leaf.NotAfter, caller: caller, leaf: leaf}, nil
			}
		}
	}
	return Certificate{}, fmt.Errorf("%s is not a certificate from `hexrd cert`", file)
}

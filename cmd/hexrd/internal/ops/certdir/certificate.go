package certdir

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/issuetime"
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
	hosts   []string          // for clients that verify host names
	address string            // empty: the node needs no config file
	unseal  Unsealers         // for its config file
	token   bool              // for `hexrd init --from` to register
	kept    map[string][]byte // files from the directory that this one replaces
}

// NewRequest parses an identity as `hexrd dev exec` does. It accepts only IDs that need no identity rule, so it catches typos.
// A ttl of zero means the identity's default.
func NewRequest(td spiffeid.TrustDomain, identity string, ttl time.Duration) (r Request, err error) {
	if r.id, err = dev.ParseID(td, identity); err != nil {
		return r, err
	}
	if r.caller, err = fsm.ParseCaller(r.id.String(), td.Name()); err != nil {
		return r, fmt.Errorf("%s is not a valid identity: `hexrd cert issue --help` lists the forms", r.id)
	}
	c := r.caller
	r.TTL = cmp.Or(ttl, defaultTTL(c))
	r.Name = strings.ReplaceAll(strings.TrimSuffix(path.Join(c.Tenant, c.Agent, c.Process, c.Name), "/main"), "/", "-")
	return r, nil
}

// FirstOperator is NewRequest for the operator that a cluster starts with. By default it lasts as long as the CA, because it is kept
// offline for emergencies.
func FirstOperator(td spiffeid.TrustDomain, name string, ttl time.Duration) (Request, error) {
	return NewRequest(td, "/hexr/operator/"+name, cmp.Or(ttl, caTTL))
}

func (r Request) isNode() bool { return r.caller.Class == fsm.ClassNode }

// IsName reports whether a cluster accepts name for a tenant, an agent or a process.
func IsName(name string) bool {
	_, err := fsm.ParseCaller("spiffe://domain/agent/tenant/agent/"+name, "domain")
	return err == nil
}

// ClassOf returns a class such as operator, provisioner/TENANT or agent/TENANT/AGENT/PROCESS. If only an identity rule can tell,
// it returns the ID's path.
func ClassOf(id spiffeid.ID) string {
	c, err := fsm.ParseCaller(id.String(), id.TrustDomain().Name())
	if err != nil {
		return strings.TrimPrefix(id.Path(), "/")
	}
	return path.Join(c.Class.String(), c.Tenant, c.Agent, c.Process)
}

// Certificate is an issued certificate.
type Certificate struct {
	Dir       string    `json:"directory"`
	ID        string    `json:"spiffe_id"`
	ExpiresAt time.Time `json:"expires_at"`
	IssuedAt  time.Time `json:"issued_at"`

	NotExtended bool `json:"-"` // set by Renew: the certificate already ended with the CA

	caller fsm.Caller
	leaf   *x509.Certificate
}

// IsNode reports whether the certificate belongs to a node.
func (c Certificate) IsNode() bool { return c.caller.Class == fsm.ClassNode }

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
	key, keyPEM, err := certpem.NewKey()
	if err != nil {
		return nil, err
	}
	subject := &x509.Certificate{PublicKey: key.Public(), URIs: []*url.URL{r.id.URL()}}
	for _, host := range r.hosts {
		addHost(subject, host)
	}
	files := map[string][]byte{BundleFile: ca.bundle, KeyFile: keyPEM}
	if files[CertFile], err = ca.sign(subject, r.TTL); err != nil {
		return nil, err
	}
	maps.Copy(files, r.kept)
	if r.token {
		files[tokenFile] = []byte(jointoken.New() + "\n")
	}
	if r.address != "" {
		files[configFile], err = ca.config(r, batch)
	}
	return files, err
}

func addHost(subject *x509.Certificate, host string) {
	if ip := net.ParseIP(host); ip != nil {
		subject.IPAddresses = append(subject.IPAddresses, ip)
	} else {
		subject.DNSNames = append(subject.DNSNames, host)
	}
}

// write replaces the certificate before the key. If it is interrupted, no later renewal signs the old key.
func write(dir string, files map[string][]byte) (Certificate, error) {
	if err := durable.MakeDir(dir); err != nil {
		return Certificate{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := durable.WriteFile(filepath.Join(dir, name), files[name]); err != nil {
			return Certificate{}, err
		}
	}
	return read(dir)
}

// List reads the named certificates, or all if there are no names. A name is a subdirectory, or an absolute path.
func List(dir string, names ...string) (certs []Certificate, err error) {
	if len(names) == 0 {
		names = holding(dir, CertFile)
	}
	for _, name := range names {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		cert, err := read(name)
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
				return Certificate{Dir: dir, ID: caller.ID, ExpiresAt: leaf.NotAfter, IssuedAt: issuetime.Of(leaf), caller: caller, leaf: leaf}, nil
			}
		}
	}
	return Certificate{}, fmt.Errorf("%s is not a certificate from `hexrd cert`", file)
}

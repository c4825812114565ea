package certdir

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const maxNodes = 9

var dnsLabel = lazyregexp.New(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// Release is an installation of the Helm chart. The names in this file must match the chart's.
type Release struct {
	Namespace, Name string
	Nodes           int
}

// Validate says what is wrong.
func (r Release) Validate() error {
	for _, name := range []string{r.Namespace, r.Name} {
		if !dnsLabel.MatchString(name) {
			return fmt.Errorf("%q is not a Kubernetes name: use a-z, 0-9 and -", name)
		}
	}
	if r.Nodes < 1 || r.Nodes > maxNodes {
		return fmt.Errorf("a release has 1 to %d nodes", maxNodes)
	}
	return nil
}

// Manifest returns the objects that the chart needs, as YAML, and the certificates in them. It first issues those that the
// directory lacks, with a ttl as for NewRequest.
func (ca *CA) Manifest(release Release, ttl time.Duration) (manifest []byte, certs []Certificate, _ error) {
	requests, err := ca.requestsFor(release, ttl)
	if err != nil {
		return nil, nil, err
	}
	certificates, tokens := secretData{}, secretData{}
	for _, r := range requests {
		dir := filepath.Join(ca.dir, r.Name)
		cert, err := ca.issueOnce(dir, r)
		if err != nil {
			return nil, nil, err
		}
		certs = append(certs, cert)
		err = certificates.add(r.Name+".pem", dir, CertFile)
		if err == nil {
			err = certificates.add(r.Name+".key", dir, KeyFile)
		}
		if err == nil && r.token {
			err = tokens.add(r.Name, dir, tokenFile)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	type object = map[string]any
	inRelease := func(kind, suffix string, data any) object {
		return object{"apiVersion": "v1", "kind": kind, "metadata": object{"namespace": release.Namespace, "name": release.Name + suffix}, "data": data}
	}
	manifest, err = yaml.Marshal(object{"apiVersion": "v1", "kind": "List", "items": []object{
		{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": release.Namespace}},
		inRelease("ConfigMap", "-ca", object{BundleFile: string(ca.bundle), "trust-domain": ca.TrustDomain.Name()}),
		inRelease("Secret", "-certificates", certificates),
		inRelease("Secret", "-join-tokens", tokens),
	}})
	return manifest, certs, err
}

func (ca *CA) requestsFor(release Release, ttl time.Duration) (requests []Request, err error) {
	existing := holding(ca.dir, CertFile)
	for i := range maxNodes {
		r, err := NewRequest(ca.TrustDomain, fmt.Sprintf("/hexr/node/%s-%d", release.Name, i), ttl)
		if err != nil {
			return nil, err
		}
		if i >= release.Nodes && !slices.Contains(existing, r.Name) { // a forgotten --nodes must not take a running node's certificate away
			continue
		}
		for _, service := range []string{r.Name, release.Name, r.Name + "." + release.Name + "-nodes"} {
			r.hosts = append(r.hosts, service+"."+release.Namespace+".svc")
		}
		r.token = true
		requests = append(requests, r)
	}
	operator, err := FirstOperator(ca.TrustDomain, release.Name+"-operator", ttl)
	if err != nil {
		return nil, err
	}
	requests = append(requests, operator)
	for _, class := range []string{"keysync", "auditor", "witness", "backup"} {
		r, err := NewRequest(ca.TrustDomain, "/hexr/"+class+"/"+release.Name+"-"+class, ttl)
		if err != nil {
			return nil, err
		}
		requests = append(requests, r)
	}
	return requests, nil
}

// issueOnce issues r unless its directory exists. An existing certificate must match r.
func (ca *CA) issueOnce(dir string, r Request) (Certificate, error) {
	if requireUnused(dir) == nil {
		if _, err := ca.Issue(r); err != nil {
			return Certificate{}, err
		}
	}
	c, err := read(dir)
	if err == nil && (c.ID != r.caller.ID || len(r.hosts) > 0 && c.leaf.VerifyHostname(r.hosts[0]) != nil) {
		return c, fmt.Errorf("the certificate in %s is for another namespace or identity: check --namespace, and give each cluster its own CA", dir)
	}
	return c, err
}

// secretData is the data field of a Secret.
type secretData map[string]string

func (s secretData) add(key, dir, file string) error {
	data, err := textfile.ReadRegular(filepath.Join(dir, file))
	s[key] = base64.StdEncoding.EncodeToString(data)
	return err
}

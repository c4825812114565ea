package contexts

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Identity is a certificate, a Workload API, or else one class of the sign-in. Files are not copied, so renewals apply.
type Identity struct {
	Class  string `json:"class"` // such as operator, provisioner/TENANT or agent/TENANT/AGENT/PROCESS
	Cert   string `json:"cert,omitempty"`
	Key    string `json:"key,omitempty"`
	Socket string `json:"socket,omitempty"`
}

// IsHeld reports whether the identity works without a sign-in.
func (id Identity) IsHeld() bool { return id.Cert != "" || id.Socket != "" }

// Certificate returns the identity in two PEM files.
func Certificate(certFile, keyFile string) (id Identity, err error) {
	cert, certErr := textfile.ReadRegular(certFile)
	key, keyErr := textfile.ReadRegular(keyFile)
	if cmp.Or(certErr, keyErr) != nil { // keyErr would quote a key that was given instead of its file
		return id, cmp.Or(certErr, fmt.Errorf("the key file of %s must be readable", certFile))
	}
	svid, err := certpem.SVID(cert, key)
	if err != nil {
		return id, fmt.Errorf("%s: %w", certFile, err)
	}
	id.Class = certdir.ClassOf(svid.ID)
	id.Cert, certErr = filepath.Abs(certFile)
	id.Key, keyErr = filepath.Abs(keyFile)
	return id, cmp.Or(certErr, keyErr)
}

// Hold adds an identity, which replaces the one of the same class.
func (c *Context) Hold(id Identity) {
	c.Held = append(slices.DeleteFunc(c.Held, func(old Identity) bool { return old.Class == id.Class }), id)
}

// Identities returns all identities. Those of the sign-in come first, because they name the person. Its roles come last, so that
// getting a role does not change the identity of a command that accepts any class.
func (c Context) Identities() (all []Identity) {
	var roles []Identity
	if c.SignIn != nil {
		for _, class := range c.SignIn.Classes {
			if oidcid.IsRole(class) {
				roles = append(roles, Identity{Class: class})
			} else {
				all = append(all, Identity{Class: class})
			}
		}
	}
	return slices.Concat(all, c.Held, roles)
}

// Pick returns an identity for the first pattern that has one. A pattern is a class, or a prefix that ends with a slash.
func (c Context) Pick(patterns ...string) (Identity, bool) {
	for _, pattern := range patterns {
		for _, id := range c.Identities() {
			if id.Class == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(id.Class+"/", pattern) {
				return id, true
			}
		}
	}
	return Identity{}, false
}

// Cluster completes flags with the context's addresses and CA, but with none of its identities.
func (c Context) Cluster(flags client.Config) client.Config {
	if len(flags.Addrs) == 0 {
		flags.Addrs, flags.MemberAddrs = c.Addrs, c.Members
	}
	if flags.TrustDomain = c.TrustDomain; flags.WithEnvironment().Socket == "" {
		flags.BundleFile = cmp.Or(flags.BundleFile, c.Bundle)
	}
	return flags
}

// Client completes flags with the context's cluster and one of its identities.
func (c Context) Client(flags client.Config, id Identity) client.Config {
	flags.CertFile, flags.KeyFile, flags.Socket = id.Cert, id.Key, id.Socket
	if !id.IsHeld() {
		flags.Class, flags.IDToken = id.Class, c.idToken
	}
	return c.Cluster(flags)
}

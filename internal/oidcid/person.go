package oidcid

import (
	"net/url"
	"path"
	"regexp"
	"strings"
)

// People is the kind of issuer that people sign in with.
const People = "people"

// Person is an account at an issuer of the kind People. It has one ID for each of its classes:
//
//	spiffe://TRUST-DOMAIN/oidc/ISSUER/email/ann_40acme.com/provisioner/TENANT
//	spiffe://TRUST-DOMAIN/oidc/ISSUER/email/bob_40acme.com/agent/TENANT/AGENT/ROLE
//	spiffe://TRUST-DOMAIN/oidc/ISSUER/sub/00u1a2b3/operator
type Person struct {
	TrustDomain, Issuer string
	Claim               string // email or sub
	Value               string
}

var (
	personID = regexp.MustCompile(`^spiffe://([^/]+)/oidc/([^/]+)/(email|sub)/([^/]+)` +
		`(?:/(operator|auditor|(?:auditor|provisioner)/[\w.-]+|agent(?:/[\w.-]+){3}))?$`)
	// Only ASCII, because other letters can have an ASCII letter as their lower case.
	email = regexp.MustCompile(`^[\w.+'=&%#-]+@[A-Za-z0-9.-]+$`)
)

// Email returns an address and its domain in lower case. Both are empty if the text is not a plain ASCII address.
func Email(text string) (address, domain string) {
	address = strings.ToLower(email.FindString(text))
	_, domain, _ = strings.Cut(address, "@")
	return address, domain
}

// ID returns the person's ID for a class: operator, auditor, auditor/TENANT, provisioner/TENANT or agent/TENANT/AGENT/ROLE.
// No rule admits the ID without a class.
func (p Person) ID(class string) string {
	return "spiffe://" + path.Join(p.TrustDomain, "oidc", p.Issuer, p.Claim, Escape(p.Value), class)
}

// ParsePerson is the inverse of ID. The state machine depends on which IDs it accepts, so a change needs a feature level.
func ParsePerson(id string) (p Person, class string, ok bool) {
	parts := personID.FindStringSubmatch(id)
	if parts == nil {
		return Person{}, "", false
	}
	value, err := url.PathUnescape(strings.ReplaceAll(parts[4], "_", "%"))
	p, class = Person{parts[1], parts[2], parts[3], value}, parts[5]
	return p, class, err == nil && p.ID(class) == id
}

// String returns the name that `hexrd user` takes: an email address, or sub:VALUE.
func (p Person) String() string {
	if p.Claim == "sub" {
		return "sub:" + p.Value
	}
	return p.Value
}

package consent

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// anyTenant is a path segment in the issuer of Entra's multi-tenant metadata.
const anyTenant = "{tenantid}"

// pastableURL matches an issuer that is safe in a command line, although a server chose it.
var pastableURL = lazyregexp.New(`^https://[\w.:/{}~%@=-]{1,200}$`)

func sameURL(a, b string) bool { return isHTTPS(a) && origin(a) == origin(b) && pathOf(a) == pathOf(b) }

// checkMetadataIssuer applies RFC 8414, section 3.3, with the exception that the user made. Even then, a host cannot borrow
// another's name to have that one's codes sent to itself.
func (c *Config) checkMetadataIssuer() error {
	named := c.server.Issuer
	expected := sameURL(named, cmp.Or(c.ExpectIssuer, c.Issuer))
	switch {
	case !expected && isHTTPS(named) && pastableURL.MatchString(named):
		return fmt.Errorf("the metadata of %.200q is for another issuer: if that is the same provider, give --expect-issuer '%s'", c.Issuer, named)
	case !expected:
		return fmt.Errorf("the metadata of %.200q has the invalid issuer %.200q: %s", c.Issuer, named, byHand)
	case c.TokenURL == "" && origin(named) != origin(c.Issuer) && origin(named) != origin(c.server.TokenURL):
		return fmt.Errorf("the token endpoint %.200q is not on the host of --expect-issuer: give the one in that issuer's documentation with --token-url", c.server.TokenURL)
	}
	return nil
}

// isIssuer reports whether a redirect may have this iss parameter.
func (c *Config) isIssuer(iss string) bool {
	want := cmp.Or(c.server.Issuer, c.ExpectIssuer, c.Issuer)
	if want == "" {
		return origin(iss) == origin(c.AuthURL)
	}
	return origin(iss) == origin(want) && slices.EqualFunc(strings.Split(iss, "/"), strings.Split(want, "/"), func(got, want string) bool {
		return got == want || want == anyTenant
	})
}

package consent

import (
	"cmp"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Preset is a well-known OAuth provider.
type Preset struct {
	NeedsSecret bool   // it has no public clients
	RedirectURL string // empty if it accepts only the exact URL that the client registered

	issuer, authURL, redeemURL string
	offlineScope               string // without it, the provider issues no refresh token
	commaScopes                bool
	service                    string   // the broker's preset for its APIs
	hosts                      []string // its APIs, if the broker has no preset
}

// Presets are the providers by name.
var Presets = map[string]Preset{
	"atlassian": {
		authURL:   "https://auth.atlassian.com/authorize?audience=api.atlassian.com&prompt=consent",
		redeemURL: "https://auth.atlassian.com/oauth/token",
		hosts:     []string{"api.atlassian.com"}, offlineScope: offlineAccess, NeedsSecret: true,
	},
	"github": {
		issuer:    "https://github.com/login/oauth",
		authURL:   "https://github.com/login/oauth/authorize",
		redeemURL: "https://github.com/login/oauth/access_token",
		service:   "github", NeedsSecret: true, RedirectURL: anyPort,
	},
	"google": {
		issuer:    "https://accounts.google.com",
		authURL:   "https://accounts.google.com/o/oauth2/auth",
		redeemURL: "https://oauth2.googleapis.com/token",
		hosts: []string{
			"www.googleapis.com", "gmail.googleapis.com", "docs.googleapis.com", "sheets.googleapis.com", "slides.googleapis.com",
			"people.googleapis.com", "tasks.googleapis.com",
		},
		NeedsSecret: true, RedirectURL: anyPort,
	},
	"hubspot": {
		authURL:   "https://app.hubspot.com/oauth/authorize",
		redeemURL: "https://api.hubapi.com/oauth/2026-03/token",
		hosts:     []string{"api.hubapi.com"}, NeedsSecret: true,
	},
	"microsoft": {
		authURL:   "https://login.microsoftonline.com/common/oauth2/v2.0/authorize",
		redeemURL: "https://login.microsoftonline.com/common/oauth2/v2.0/token",
		hosts:     []string{"graph.microsoft.com"}, offlineScope: offlineAccess, RedirectURL: "http://localhost:0/callback",
	},
	"salesforce": { // each organization has its own API host
		authURL:      "https://login.salesforce.com/services/oauth2/authorize",
		redeemURL:    "https://login.salesforce.com/services/oauth2/token",
		offlineScope: "refresh_token",
	},
	"slack": {
		authURL:   "https://slack.com/oauth/v2/authorize",
		redeemURL: "https://slack.com/api/oauth.v2.access",
		service:   "slack", commaScopes: true, NeedsSecret: true,
	},
}

// Apply fills in what c lacks.
func (p Preset) Apply(c *Config) {
	if c.AuthURL == "" { // another endpoint may have another issuer
		c.AuthURL, c.Issuer = p.authURL, cmp.Or(c.Issuer, p.issuer)
	}
	c.TokenURL, c.ClientAuth = cmp.Or(c.TokenURL, p.redeemURL), cmp.Or(c.ClientAuth, "post")
	c.addScope(p.offlineScope)
	if p.commaScopes {
		c.Scopes = strings.Fields(strings.Join(c.Scopes, ","))
	}
}

// Binding returns the provider's APIs. It has no targets if those differ between customers.
func (p Preset) Binding() *hexrv1.Binding {
	if service, ok := presets.FindPublic(p.service); ok {
		return service.Binding()
	}
	b := &hexrv1.Binding{}
	for _, host := range p.hosts {
		b.Targets = append(b.Targets, &hexrv1.Target{Host: host, Place: hexrv1.Place_BEARER})
	}
	return b
}

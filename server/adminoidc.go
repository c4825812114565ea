package server

import (
	"cmp"
	"context"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// OIDCRequest is what `hexrd oidc add` sends to the admin socket.
type OIDCRequest struct {
	Name     string   `json:"name"`
	Kind     string   `json:"kind"`
	URLs     []string `json:"urls"`     // default: the public service of the kinds github and gitlab
	Audience string   `json:"audience"` // default: hexrd://TRUST-DOMAIN
	OwnerID  string   `json:"owner_id"`
	JWKS     []byte   `json:"jwks"` // nil: keysync fetches the keys
	Replace  bool     `json:"replace"`

	// These are for the kind people, whose Audience is the OAuth client's ID.
	EmailDomains       []string `json:"email_domains,omitempty"`
	PublicClientSecret string   `json:"public_client_secret,omitempty"`
	RedirectURL        string   `json:"redirect_url,omitempty"`
	// TrustUnverifiedEmail lets any address in EmailDomains name a person. It needs feature level 3.
	TrustUnverifiedEmail bool `json:"trust_unverified_email,omitempty"`
}

var publicIssuers = map[string][]string{"github": {"https://token.actions.githubusercontent.com"}, "gitlab": {"https://gitlab.com"}}

// addOIDCIssuer has no RPC on purpose: an operator could invent an issuer, log in as an agent, and read values.
func (s *Server) addOIDCIssuer(ctx context.Context, req OIDCRequest) error {
	issuer := &fsmpb.OIDCIssuer{
		Name: req.Name, Kind: req.Kind, Audience: cmp.Or(req.Audience, "hexrd://"+s.identity.td.Name()), OwnerId: req.OwnerID, StaticKeys: req.JWKS != nil,
	}
	if req.Kind == oidcid.People {
		issuer.Audience = req.Audience
		issuer.SignIn = &fsmpb.SignIn{
			EmailDomains: req.EmailDomains, ClientSecret: req.PublicClientSecret, RedirectUrl: req.RedirectURL,
			TrustUnverifiedEmail: req.TrustUnverifiedEmail,
		}
	}
	if len(req.URLs) == 0 {
		req.URLs = publicIssuers[req.Kind]
	}
	for _, url := range req.URLs {
		issuer.KeySets = append(issuer.KeySets, &fsmpb.OIDCKeySet{Url: url})
	}
	return s.front.api.AddOIDCIssuer(ctx, &fsmpb.OIDCAdd{Issuer: issuer, Replace: req.Replace}, req.JWKS, s.keyring.Record)
}

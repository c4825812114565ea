// Package consent gets the first OAuth tokens for a secret, with the authorization code flow and PKCE. It runs on a
// provisioner's machine. Brokers refresh the tokens afterwards. It also signs people in, with the same flow.
// No error contains a code, a token or a client secret.
package consent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/credential"
)

// Config describes an authorization server and a client of it. Flags, a Preset, discovery and registration fill it in, in
// that order of precedence.
type Config struct {
	Issuer, AuthURL, TokenURL string
	ExpectIssuer              string // what the server calls itself, if not Issuer
	ClientID, ClientSecret    string
	ClientAuth                string // basic (the default) or post
	Scopes                    []string
	Params                    map[string]string // more fields for token requests, unless empty; not nil
	Transport                 http.RoundTripper // nil: the default

	server            serverMetadata // zero without discovery
	offlineIsOptional bool           // discovery added offline_access to Scopes
}

// Validate checks the endpoints.
func (c *Config) Validate() error {
	switch {
	case !isHTTPS(c.AuthURL) || !isHTTPS(c.TokenURL):
		return errors.New("the authorization and token endpoints must be https URLs: give --auth-url and --token-url, or --issuer")
	case c.ClientID == "" && !isHTTPS(c.server.RegistrationURL):
		return errors.New("register an OAuth client at the provider, and give its ID with --client-id")
	}
	return nil
}

// Exchange tells brokers how to refresh the tokens.
func (c *Config) Exchange() *hexrv1.Exchange {
	e := &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: c.TokenURL, ClientId: c.ClientID, Params: c.givenParams()}
	e.Basic = c.authStyle() == oauth2.AuthStyleInHeader
	if _, given := c.Params["scope"]; !given && len(c.Scopes) > 0 && quirks[origin(c.AuthURL)].refreshNeedsScope {
		e.Params["scope"] = strings.Join(c.Scopes, " ")
	}
	return e
}

func (c *Config) givenParams() map[string]string {
	params := map[string]string{}
	for name, value := range c.Params {
		if value != "" {
			params[name] = value
		}
	}
	return params
}

func (c *Config) authStyle() oauth2.AuthStyle {
	if cmp.Or(c.ClientAuth, "basic") == "basic" && c.ClientSecret != "" {
		return oauth2.AuthStyleInHeader
	}
	return oauth2.AuthStyleInParams
}

// Authorize passes the consent page's URL to show, waits for the redirect, and redeems its code. The grant's refresh token may be
// credential.NoRefreshToken. Authorize may change what Exchange returns.
func (c *Config) Authorize(ctx context.Context, redirect *Redirect, show func(url string)) (credential.Grant, error) {
	ctx = credential.WithTokenClient(ctx, c.client())
	token, err := c.codeFlow(ctx, redirect, show, "check the client's ID, --client-secret-file and --client-auth")
	switch {
	case err != nil:
	case token.RefreshToken == "":
		token.RefreshToken = credential.NoRefreshToken
	case c.Params["resource"] != "":
		token, err = c.probeResource(ctx, token.RefreshToken)
	}
	if err != nil {
		return credential.Grant{}, err
	}
	return credential.Grant{
		ClientSecret: c.ClientSecret, RefreshToken: token.RefreshToken, AccessToken: token.AccessToken, IssuedAt: time.Now(), ExpiresAt: token.Expiry,
	}, nil
}

// probeResource refreshes once, because some servers require the resource in a refresh and others refuse it. Brokers never probe.
func (c *Config) probeResource(ctx context.Context, refreshToken string) (*oauth2.Token, error) {
	token, err := c.refresh(ctx, refreshToken)
	if refused, ok := credential.Refusal(err); ok && refused.Response.StatusCode <= http.StatusBadRequest {
		delete(c.Params, "resource")
		token, err = c.refresh(ctx, refreshToken)
	}
	if err != nil {
		return nil, fmt.Errorf("test the refresh token: %w", explain(err, "try again, or omit the resource with --token-param resource="))
	}
	return token, nil
}

// refresh uses clientcredentials, the only part of the library that lets a refresh have more fields.
func (c *Config) refresh(ctx context.Context, refreshToken string) (*oauth2.Token, error) {
	form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}
	for name, value := range c.Exchange().GetParams() {
		form.Set(name, value)
	}
	request := clientcredentials.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret, TokenURL: c.TokenURL, AuthStyle: c.authStyle(), EndpointParams: form}
	return request.Token(ctx)
}

var errorCode = regexp.MustCompile(`^[a-z]+(_[a-z]+)+$`)

// explain keeps only the status and error code of a token endpoint's response. The rest may echo credentials.
func explain(err error, hint string) error {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if credential.IsOutage(refused.Response.StatusCode, refused.ErrorCode) {
			hint = tryLater
		}
		return fmt.Errorf("the token endpoint answered %d %.64q: %s", refused.Response.StatusCode, errorCode.FindString(refused.ErrorCode), hint)
	}
	if unreachable, ok := errors.AsType[*url.Error](err); ok {
		return unreachable
	}
	return errors.New("the token endpoint's response has no access token: check --token-url")
}

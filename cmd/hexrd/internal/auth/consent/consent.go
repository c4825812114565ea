// Package consent gets the first OAuth tokens for a secret, with the authorization code flow and PKCE. It runs on a
// provisioner's machine. Brokers refresh the tokens afterwards. It also signs people in, with the same flow.
// No error contains a code, a token or a client secret.
package consent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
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

	server serverMetadata // zero without discovery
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
	e := &hexrv1.Exchange{Kind: hexrv1.Exchange_REFRESH_TOKEN, Url: c.TokenURL, ClientId: c.ClientID, Params: map[string]string{}}
	e.Basic = c.authStyle() == oauth2.AuthStyleInHeader
	for name, value := range c.Params {
		if value != "" {
			e.Params[name] = value
		}
	}
	return e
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

// codeFlow gets a code in the browser and redeems it. hint says what to check if the token endpoint refuses.
func (c *Config) codeFlow(ctx context.Context, redirect *Redirect, show func(url string), hint string, page ...oauth2.AuthCodeOption) (*oauth2.Token, error) {
	app := oauth2.Config{
		ClientID: c.ClientID, ClientSecret: c.ClientSecret, Scopes: c.Scopes, RedirectURL: redirect.URL,
		Endpoint: oauth2.Endpoint{AuthURL: c.AuthURL, TokenURL: c.TokenURL, AuthStyle: c.authStyle()},
	}
	state, verifier := rand.Text(), oauth2.GenerateVerifier()
	show(app.AuthCodeURL(state, append(c.pageOptions(verifier), page...)...))
	answer, err := redirect.wait(ctx, state)
	if err == nil {
		err = c.checkAnswer(answer)
	}
	if err != nil {
		return nil, err
	}
	options := []oauth2.AuthCodeOption{oauth2.VerifierOption(verifier)}
	for name, value := range c.Exchange().GetParams() {
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	token, err := app.Exchange(ctx, answer.Get("code"), options...)
	if err != nil {
		return nil, fmt.Errorf("redeem the code: %w", explain(err, hint))
	}
	return token, nil
}

func (c *Config) pageOptions(verifier string) []oauth2.AuthCodeOption {
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier)}
	if resource := c.Params["resource"]; resource != "" {
		options = append(options, oauth2.SetAuthURLParam("resource", resource))
	}
	for name, value := range c.offlineParams() {
		if page, err := url.Parse(c.AuthURL); err == nil && !page.Query().Has(name) { // providers refuse a repeated parameter
			options = append(options, oauth2.SetAuthURLParam(name, value))
		}
	}
	return options
}

// checkAnswer verifies iss (RFC 9207) first, so that one server's code never goes to another's token endpoint.
func (c *Config) checkAnswer(answer url.Values) error {
	iss := answer.Get("iss")
	switch {
	case !c.isIssuer(iss) && (answer.Has("iss") || c.server.SendsIssuer):
		return fmt.Errorf("the redirect names the unexpected issuer %.200q, so its code was not used: check the endpoints and --issuer", iss)
	case answer.Get("error") == "invalid_target" && c.Params["resource"] != "":
		return fmt.Errorf("the provider refused the resource with %.400q: omit it with --token-param resource=", answer.Get("error_description"))
	case answer.Has("error"):
		return fmt.Errorf("the provider refused the authorization with %.64q: %.400q", answer.Get("error"), answer.Get("error_description"))
	case answer.Get("code") == "":
		return errors.New("the redirect has no code")
	}
	return nil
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

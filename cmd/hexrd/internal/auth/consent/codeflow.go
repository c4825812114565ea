package consent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"golang.org/x/oauth2"

	"github.com/hexrdev/hexrd/internal/credential"
)

// scopeRefusal is a refusal that a request with fewer scopes might avoid.
type scopeRefusal struct{ error }

// scopeCodes are the error codes of a scopeRefusal. Keycloak says not_allowed if the user lacks the role for offline tokens.
var scopeCodes = []string{"invalid_scope", "not_allowed"}

// codeFlow gets a code in the browser and redeems it. hint says what to check if the token endpoint refuses.
// A provider that advertises offline_access may still deny it to a client or a user. Unless the user asked for it, one more try omits it.
func (c *Config) codeFlow(ctx context.Context, redirect *Redirect, show func(url string), hint string, page ...oauth2.AuthCodeOption) (*oauth2.Token, error) {
	token, err := c.tryCodeFlow(ctx, redirect, show, hint, page)
	if !c.offlineIsOptional || !errors.As(err, new(scopeRefusal)) {
		return token, err
	}
	isOffline := func(scope string) bool { return scope == offlineAccess }
	c.Scopes, c.server.Scopes = slices.DeleteFunc(c.Scopes, isOffline), slices.DeleteFunc(c.server.Scopes, isOffline)
	redirect.Retrying()
	return c.tryCodeFlow(ctx, redirect, show, hint, page)
}

func (c *Config) tryCodeFlow(ctx context.Context, redirect *Redirect, show func(url string), hint string, page []oauth2.AuthCodeOption) (*oauth2.Token, error) {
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
	for name, value := range c.givenParams() {
		options = append(options, oauth2.SetAuthURLParam(name, value))
	}
	token, err := app.Exchange(ctx, answer.Get("code"), options...)
	if refused, ok := credential.Refusal(err); ok && slices.Contains(scopeCodes, refused.ErrorCode) {
		return nil, scopeRefusal{fmt.Errorf("redeem the code: %w", explain(err, "check that the provider allows the scopes for this client and user"))}
	}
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
		err := fmt.Errorf("the provider refused the authorization with %.64q: %.400q", answer.Get("error"), answer.Get("error_description"))
		if slices.Contains(scopeCodes, answer.Get("error")) {
			return scopeRefusal{err}
		}
		return err
	case answer.Get("code") == "":
		return errors.New("the redirect has no code")
	}
	return nil
}

package consent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"

	"github.com/hexrdev/hexrd/internal/credential"
)

// ErrSessionEnded means that the person has to sign in again.
var ErrSessionEnded = errors.New("the sign-in has expired or was revoked")

// Session is a person's sign-in at an OpenID provider. It contains credentials.
type Session struct {
	IDToken      string    `json:"id_token"`
	ExpiresAt    time.Time `json:"expires_at"` // of IDToken, by this machine's clock
	RefreshToken string    `json:"refresh_token,omitempty"`
	// EarlierTokens are the refresh tokens of replaced sign-ins that still have to be revoked.
	EarlierTokens []string `json:"earlier_tokens,omitempty"`

	TokenURL      string `json:"token_url"`
	RevocationURL string `json:"revocation_url,omitempty"`
	ClientID      string `json:"client_id"`
	ClientSecret  string `json:"client_secret,omitempty"`
	ClientAuth    string `json:"client_auth,omitempty"`
}

// SignIn is Authorize for an ID token. It needs only Issuer and the client.
func (c *Config) SignIn(ctx context.Context, redirect *Redirect, show func(url string)) (Session, error) {
	m := &c.server
	switch err := c.firstDocument(ctx, m, strings.TrimSuffix(c.Issuer, "/")+openIDMetadata); {
	case err != nil:
		return Session{}, err
	case m.Issuer != c.Issuer:
		return Session{}, fmt.Errorf("the provider is %.200q, not %.200q: an administrator must correct --issuer with `hexrd oidc add --replace`", m.Issuer, c.Issuer)
	case !isHTTPS(m.AuthURL) || !isHTTPS(m.TokenURL):
		return Session{}, errors.New("the provider's authorization and token endpoints must be https URLs")
	}
	c.Scopes = []string{"openid", "email"}
	c.applyMetadata()
	var page []oauth2.AuthCodeOption
	if m.TakesClaims { // otherwise a strict provider gives these only at its userinfo endpoint, which nodes can't call
		page = append(page, oauth2.SetAuthURLParam("claims", `{"id_token":{"email":null,"email_verified":null}}`))
	}
	ctx = credential.WithTokenClient(ctx, c.client())
	token, err := c.codeFlow(ctx, redirect, show, "an administrator must check that the provider's client is a public or native one", page...)
	if err != nil {
		return Session{}, err
	}
	s := Session{TokenURL: c.TokenURL, RevocationURL: m.RevocationURL, ClientID: c.ClientID, ClientSecret: c.ClientSecret, ClientAuth: c.ClientAuth}
	if !s.take(token) {
		return Session{}, errors.New("the provider returned no ID token that is signed with RS256, ES256 or ES384")
	}
	return s, nil
}

// take stores a response's tokens, and reports whether it has an ID token. The nodes verify that.
func (s *Session) take(token *oauth2.Token) bool {
	raw, _ := token.Extra("id_token").(string)
	claims, err := claimsOf(raw)
	if err != nil || claims.IssuedAt == nil {
		return false
	}
	s.IDToken, s.RefreshToken = raw, cmp.Or(token.RefreshToken, s.RefreshToken)
	s.ExpiresAt = time.Now().Add(claims.Expiry.Time().Sub(claims.IssuedAt.Time()))
	return true
}

type idClaims struct {
	jwt.Claims
	Session string `json:"sid"`
}

// claimsOf does not verify the token.
func claimsOf(idToken string) (claims idClaims, _ error) {
	parsed, err := jwt.ParseSigned(idToken, []jose.SignatureAlgorithm{jose.RS256, jose.ES256, jose.ES384})
	if err == nil {
		err = parsed.UnsafeClaimsWithoutVerification(&claims)
	}
	return claims, err
}

func (s *Session) config() *Config {
	return &Config{TokenURL: s.TokenURL, ClientID: s.ClientID, ClientSecret: s.ClientSecret, ClientAuth: s.ClientAuth}
}

// Refresh gets a new ID token. The provider may replace the refresh token too, so store the session afterwards.
func (s *Session) Refresh(ctx context.Context) error {
	if s.RefreshToken == "" {
		return ErrSessionEnded
	}
	c := s.config()
	token, err := c.refresh(credential.WithTokenClient(ctx, c.client()), s.RefreshToken)
	switch _, refused := credential.Refusal(err); {
	case refused:
		return ErrSessionEnded
	case err != nil:
		return explain(err, "try again")
	case !s.take(token):
		return ErrSessionEnded
	}
	return nil
}

// Revoke makes copies of the refresh tokens useless, if the provider supports that (RFC 7009).
func (s *Session) Revoke(ctx context.Context) (first error) {
	if !isHTTPS(s.RevocationURL) {
		return nil
	}
	for _, token := range s.refreshTokens() {
		err := s.revoke(ctx, token)
		if errors.As(err, new(*url.Error)) { // the provider is down
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

func (s *Session) revoke(ctx context.Context, token string) error {
	c, form := s.config(), url.Values{"token": {token}, "client_id": {s.ClientID}}
	basic := c.authStyle() == oauth2.AuthStyleInHeader
	if !basic && s.ClientSecret != "" {
		form.Set("client_secret", s.ClientSecret)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.RevocationURL, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if basic {
		req.SetBasicAuth(url.QueryEscape(s.ClientID), url.QueryEscape(s.ClientSecret))
	}
	resp, err := c.client().Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	var refusal struct{ Error string }
	_ = json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(&refusal)
	if resp.StatusCode != http.StatusOK && refusal.Error != "invalid_token" { // some providers refuse a token that has already ended
		return fmt.Errorf("the revocation endpoint answered %d", resp.StatusCode)
	}
	return nil
}

package consent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/credential"
)

const (
	offlineAccess  = "offline_access"
	openIDMetadata = "/.well-known/openid-configuration"
	byHand         = "give --auth-url and --token-url"
)

// resourceMetadata is defined by RFC 9728.
type resourceMetadata struct {
	Resource string   `json:"resource"`
	Servers  []string `json:"authorization_servers"`
	Scopes   []string `json:"scopes_supported"`
}

// serverMetadata is defined by RFC 8414.
type serverMetadata struct {
	Issuer          string   `json:"issuer"`
	AuthURL         string   `json:"authorization_endpoint"`
	TokenURL        string   `json:"token_endpoint"`
	RegistrationURL string   `json:"registration_endpoint"`
	RevocationURL   string   `json:"revocation_endpoint"`
	TakesClaims     bool     `json:"claims_parameter_supported"`
	Scopes          []string `json:"scopes_supported"`
	AuthMethods     []string `json:"token_endpoint_auth_methods_supported"`
	GrantTypes      []string `json:"grant_types_supported"`
	Challenges      []string `json:"code_challenge_methods_supported"`
	SendsIssuer     bool     `json:"authorization_response_iss_parameter_supported"`
}

func (m serverMetadata) hasOfflineAccess() bool { return slices.Contains(m.Scopes, offlineAccess) }

// DiscoverResource asks an MCP server for its issuer, its resource identifier and the scopes that it needs.
func (c *Config) DiscoverResource(ctx context.Context, mcpURL string) error {
	refusal, err := c.call(ctx, mcpURL, []byte(`{"jsonrpc": "2.0", "id": 1, "method": "ping"}`))
	if err != nil {
		return err
	}
	challenge := parseChallenge(strings.Join(refusal.header.Values("WWW-Authenticate"), ", "))
	wellKnown := origin(mcpURL) + "/.well-known/oauth-protected-resource"
	var m resourceMetadata
	err = c.firstDocument(ctx, &m, cmp.Or(challenge["resource_metadata"], wellKnown+pathOf(mcpURL)), wellKnown)
	switch {
	case errors.Is(err, errNoDocument): // before June 2025, an MCP server was its own issuer
		m = resourceMetadata{Resource: origin(mcpURL) + pathOf(mcpURL), Servers: []string{origin(mcpURL)}}
	case err != nil:
		return err
	case origin(m.Resource) != origin(mcpURL) || !strings.HasPrefix(pathOf(mcpURL)+"/", pathOf(m.Resource)+"/"):
		return fmt.Errorf("the MCP server asks for the tokens of another resource, %.200q: check --mcp", m.Resource)
	}
	c.Issuer = cmp.Or(c.Issuer, cmp.Or(m.Servers...))
	if _, given := c.Params["resource"]; !given {
		c.Params["resource"] = m.Resource
	}
	if len(c.Scopes) == 0 {
		c.Scopes = strings.Fields(cmp.Or(challenge["scope"], strings.Join(m.Scopes, " ")))
	}
	return nil
}

var challengeParam = regexp.MustCompile(`([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]+))`)

// parseChallenge returns the parameters of a WWW-Authenticate header.
func parseChallenge(header string) map[string]string {
	params := map[string]string{}
	for _, match := range challengeParam.FindAllStringSubmatch(header, -1) {
		params[strings.ToLower(match[1])] = match[2] + match[3]
	}
	return params
}

// DiscoverEndpoints reads the issuer's metadata.
func (c *Config) DiscoverEndpoints(ctx context.Context) error {
	host, path, m := origin(c.Issuer), pathOf(c.Issuer), &c.server
	if host == "" {
		return fmt.Errorf("the issuer %.200q is not an https URL", c.Issuer)
	}
	const oauth = "/.well-known/oauth-authorization-server"
	switch err := c.firstDocument(ctx, m, host+oauth+path, host+openIDMetadata+path, host+path+openIDMetadata); {
	case errors.Is(err, errNoDocument):
		return fmt.Errorf("%w: if the server uses OAuth, %s", err, byHand)
	case err != nil:
		return err
	}
	if err := c.checkMetadataIssuer(); err != nil {
		return err
	}
	if !slices.Contains(m.Challenges, "S256") && !quirks[origin(m.AuthURL)].hasPKCE {
		return fmt.Errorf("%.200q does not advertise PKCE with S256: if you know that it supports it, %s", c.Issuer, byHand)
	}
	c.applyMetadata()
	return nil
}

func (c *Config) applyMetadata() {
	m := c.server
	c.Issuer, c.AuthURL, c.TokenURL = m.Issuer, cmp.Or(c.AuthURL, m.AuthURL), cmp.Or(c.TokenURL, m.TokenURL)
	if slices.Contains(m.AuthMethods, "client_secret_post") && !slices.Contains(m.AuthMethods, "client_secret_basic") {
		c.ClientAuth = cmp.Or(c.ClientAuth, "post")
	}
	if m.hasOfflineAccess() && !slices.Contains(c.Scopes, offlineAccess) {
		c.addScope(offlineAccess)
		c.offlineIsOptional = len(c.Scopes) > 0
	}
}

// addScope leaves an empty list empty, since that asks for the client's default scopes.
func (c *Config) addScope(scope string) {
	if scope != "" && len(c.Scopes) > 0 && !slices.Contains(c.Scopes, scope) {
		c.Scopes = append(c.Scopes, scope)
	}
}

// Register creates a client at the discovered server (RFC 7591). It is a public client if the server allows those.
func (c *Config) Register(ctx context.Context, redirect *Redirect) error {
	method := "none"
	if len(c.server.AuthMethods) > 0 && !slices.Contains(c.server.AuthMethods, method) {
		method = "client_secret_" + cmp.Or(c.ClientAuth, "basic")
	}
	metadata := map[string]any{
		"client_name": "hexrd", "application_type": "native", "redirect_uris": []string{redirect.URL}, "token_endpoint_auth_method": method,
		"grant_types": []string{"authorization_code", "refresh_token"}, "response_types": []string{"code"},
	}
	if len(c.Scopes) > 0 { // some servers grant a client only the scopes that it registered
		metadata["scope"] = strings.Join(c.Scopes, " ")
	}
	r, err := c.postClient(ctx, metadata)
	if r.status == http.StatusBadRequest && !slices.Contains(c.server.GrantTypes, "refresh_token") {
		metadata["grant_types"] = []string{"authorization_code"}
		r, err = c.postClient(ctx, metadata)
	}
	if err != nil {
		return fmt.Errorf("register a client: %w", err)
	}
	if credential.IsOutage(r.status, "") {
		return fmt.Errorf("the registration endpoint answered %d: %s", r.status, tryLater)
	}
	var client struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
		Method string `json:"token_endpoint_auth_method"`
		Why    string `json:"error_description"`
	}
	if json.Unmarshal(r.body, &client) != nil || r.status/100 != 2 || client.ID == "" {
		return fmt.Errorf("the server refused to register a client with %d %.400q: register one yourself, and give --client-id", r.status, client.Why)
	}
	c.ClientID, c.ClientSecret, c.ClientAuth = client.ID, client.Secret, strings.TrimPrefix(cmp.Or(client.Method, method), "client_secret_")
	return nil
}

func (c *Config) postClient(ctx context.Context, metadata map[string]any) (response, error) {
	body, err := json.Marshal(metadata)
	if err != nil {
		return response{}, err
	}
	return c.call(ctx, c.server.RegistrationURL, body)
}

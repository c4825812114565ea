package broker

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/internal/tokens"
	"github.com/hexrdev/hexrd/client"
)

const (
	exchangeTimeout = 10 * time.Second
	maxExchanged    = 64 << 10 // bytes of an answer
)

// exchange describes how a service trades a token of the cluster for an access token. The role's settings are sent along as
// fields of the request, under their own names.
type exchange struct {
	url       string
	field     string // that holds the cluster's token
	constants map[string]string
	// What the header anthropic-beta says in the exchange, and in requests with the access token.
	exchangeBeta, useBeta string
}

var exchanges = map[string]exchange{
	"openai": {
		url: "https://auth.openai.com/oauth/token", field: "subject_token",
		constants: map[string]string{ //nolint:gosec // names that OAuth has for kinds of tokens
			"grant_type":         "urn:ietf:params:oauth:grant-type:token-exchange",
			"subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
		},
	},
	"anthropic": {
		url: "https://api.anthropic.com/v1/oauth/token", field: "assertion",
		constants:    map[string]string{"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer"},
		exchangeBeta: "oauth-2025-04-20,oidc-federation-2026-04-01", useBeta: "oauth-2025-04-20",
	},
}

const betaHeader = "Anthropic-Beta"

// accessKey has the subject of the cluster's token beside the agent's SPIFFE ID, because an identity rule can change who that ID is.
type accessKey struct {
	agent, subject spiffeid.ID
	path, role     string
}

// roleToken returns the service's access token for the agent's cloud role. The cluster still decides every request, so a
// blocked agent's cached token is not used.
func (b *Broker) roleToken(ctx context.Context, agent spiffeid.ID, path string, used client.Used) (*tokens.Token, error) {
	role, err := json.Marshal(hexrv1.ToJSON(used.Role))
	if err != nil {
		return nil, err
	}
	issued, err := parseToken(used.Value.Text())
	if err != nil {
		return nil, unavailable("EXCHANGE", "this broker cannot parse the cluster's token: upgrade hexrd on the broker")
	}
	key := accessKey{agent, issued.ID, path, string(role)}
	return b.tokens.Cache.Get(ctx, key, func(ctx context.Context) (*tokens.Token, error) { return b.exchangeToken(ctx, used) })
}

// exchangeToken asks the role's service, over the same ways as the agent's requests.
func (b *Broker) exchangeToken(ctx context.Context, used client.Used) (*tokens.Token, error) {
	how, ok := exchanges[used.Role.GetProvider()]
	if !ok {
		return nil, unavailable("EXCHANGE", "this broker does not support the cloud role's provider: upgrade hexrd on the broker")
	}
	body := maps.Clone(how.constants)
	maps.Copy(body, used.Role.GetSettings())
	body[how.field] = used.Value.Text()
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, how.url, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if how.exchangeBeta != "" {
		r.Header.Set(betaHeader, how.exchangeBeta)
	}
	asked := time.Now()
	resp, err := b.tokens.Transport.RoundTrip(r)
	if err != nil {
		return nil, explainUpstream(ctx, err)
	}
	defer func() { _ = resp.Body.Close() }()
	return readAccessToken(resp, asked)
}

// readAccessToken shows nothing of a refusal but its code: a service may repeat what it was sent.
func readAccessToken(resp *http.Response, asked time.Time) (*tokens.Token, error) {
	var answer struct {
		AccessToken string          `json:"access_token"`
		ExpiresIn   float64         `json:"expires_in"`
		Error       json.RawMessage `json:"error"`
	}
	err := json.NewDecoder(io.LimitReader(resp.Body, maxExchanged)).Decode(&answer)
	if resp.StatusCode == http.StatusOK && err == nil && answer.AccessToken != "" {
		return tokens.NewToken(answer.AccessToken, asked, asked.Add(time.Duration(answer.ExpiresIn*float64(time.Second)))), nil
	}
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		return nil, unavailable("EXCHANGE", "the provider's token exchange is unavailable: retry later")
	}
	return nil, &client.Error{Code: codes.PermissionDenied, Reason: "EXCHANGE",
		Message: "the provider rejected the cluster's token (" + errorCode(answer.Error) + "): check that it trusts the issuer and this agent, and that the cloud role's IDs are correct"}
}

func errorCode(field json.RawMessage) string {
	var code string
	if json.Unmarshal(field, &code) != nil || len(code) > 64 || strings.Trim(code, "abcdefghijklmnopqrstuvwxyz_") != "" || code == "" {
		return "no error code"
	}
	return code
}

// allowBeta adds what a service wants to read beside an access token.
func allowBeta(h http.Header, role *hexrv1.CloudRole) {
	if flag := exchanges[role.GetProvider()].useBeta; flag != "" && !strings.Contains(strings.Join(h.Values(betaHeader), ","), flag) {
		h.Add(betaHeader, flag)
	}
}

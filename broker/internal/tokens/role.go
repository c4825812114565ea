package tokens

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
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

// roleKey has the subject of the cluster's token beside the agent's SPIFFE ID, because an identity rule can change who that ID is.
type roleKey struct{ agent, subject, path, role string }

// roleToken returns the service's access token for the agent's cloud role. The cluster still decides every request, so a
// blocked agent's cached token is not used.
func (s Source) roleToken(ctx context.Context, agent, path string, used client.Used) (*Token, error) {
	how, known := exchanges[used.Role.GetProvider()]
	issued, err := jwtsvid.ParseInsecure(used.Value.Text(), nil)
	if !known || err != nil {
		return nil, errUnsupported
	}
	return s.Cache.Get(ctx, roleKey{agent, issued.ID.String(), path, encoded(used.Role)}, func(ctx context.Context) (*Token, error) {
		return s.exchangeRole(ctx, how, used)
	})
}

// exchangeRole shows nothing of a refusal but its code: a service may repeat what it was sent.
func (s Source) exchangeRole(ctx context.Context, how exchange, used client.Used) (*Token, error) {
	body, header := maps.Clone(how.constants), http.Header{}
	maps.Copy(body, used.Role.GetSettings())
	body[how.field] = used.Value.Text()
	if how.exchangeBeta != "" {
		header.Set(betaHeader, how.exchangeBeta)
	}
	var answer struct {
		AccessToken string          `json:"access_token"`
		ExpiresIn   float64         `json:"expires_in"`
		Error       json.RawMessage `json:"error"`
	}
	asked := time.Now()
	status, _, err := s.postJSON(ctx, how.url, header, body, &answer)
	if err := cmp.Or(err, outage(status, errorCode(answer.Error))); err != nil {
		return nil, err
	}
	if status != http.StatusOK || answer.AccessToken == "" {
		return nil, refused("the provider rejected the cluster's token (%s): check that it trusts the issuer and this agent, and that the cloud role's IDs are correct", errorCode(answer.Error))
	}
	return NewToken(answer.AccessToken, asked, asked.Add(time.Duration(answer.ExpiresIn*float64(time.Second)))), nil
}

func errorCode(field json.RawMessage) string {
	var code string
	if json.Unmarshal(field, &code) != nil || len(code) > 64 || strings.Trim(code, "abcdefghijklmnopqrstuvwxyz_") != "" || code == "" {
		return "no error code"
	}
	return code
}

// AllowBeta adds what a service wants to read beside an access token.
func AllowBeta(h http.Header, role *hexrv1.CloudRole) {
	if flag := exchanges[role.GetProvider()].useBeta; flag != "" && !strings.Contains(strings.Join(h.Values(betaHeader), ","), flag) {
		h.Add(betaHeader, flag)
	}
}

package tokens

import (
	"context"
	"errors"
	"net/url"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

func (s Source) clientToken(ctx context.Context, e *hexrv1.Exchange, secret client.Value) (*Token, error) {
	got, err := s.post(ctx, e, secret.Text(), url.Values{"grant_type": {"client_credentials"}})
	if err != nil {
		return nil, s.explainOAuth(ctx, err, "store the secret again")
	}
	return NewToken(got.AccessToken, time.Now(), got.Expiry), nil
}

// post calls the token endpoint exactly once. Its error may quote secrets: pass it to explainOAuth.
//
// Refreshes use package clientcredentials too, because oauth2.Config cannot add parameters such as resource to them.
func (s Source) post(ctx context.Context, e *hexrv1.Exchange, clientSecret string, form url.Values) (*oauth2.Token, error) {
	for name, value := range e.GetParams() {
		if !form.Has(name) {
			form.Set(name, value)
		}
	}
	style := oauth2.AuthStyleInParams // the default would probe, and send a refresh token twice
	if e.GetBasic() {
		style = oauth2.AuthStyleInHeader
	}
	c := clientcredentials.Config{ClientID: e.GetClientId(), ClientSecret: clientSecret, TokenURL: e.GetUrl(), EndpointParams: form, AuthStyle: style}
	return c.Token(credential.WithTokenClient(ctx, s.client()))
}

const checkClient = "check the client secret, --client-id and --client-auth"

// remedies has the error codes that an agent may see. Any other text could be an echoed secret.
var remedies = map[string]string{
	"invalid_client":               checkClient,
	"incorrect_client_credentials": checkClient, // GitHub
	"bad_client_secret":            checkClient, // Slack
	"invalid_client_id":            checkClient, // Slack
	"invalid_grant":                checkClient,
	"unauthorized_client":          "check that the provider lets this client use the grant",
	"unsupported_grant_type":       "check that the provider lets this client use the grant",
	"access_denied":                "check the client secret, and the client's rights at the provider",
	"invalid_scope":                "check --oauth-scopes",
	"invalid_target":               "check the resource in --token-param",
	"invalid_request":              "check --client-auth, and whether the provider needs a --token-param",
}

// explainOAuth ends a refusal with store, which says how to apply the remedy.
func (s Source) explainOAuth(ctx context.Context, err error, store string) error {
	if _, ok := errors.AsType[*url.Error](err); ok {
		return s.unreachable(ctx, err)
	}
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return errNoToken
	}
	if err := outage(answer.Response.StatusCode, answer.ErrorCode); err != nil {
		return err
	}
	if remedy, known := remedies[answer.ErrorCode]; known {
		return refused("the provider refused to issue a token (%s): %s, then %s", answer.ErrorCode, remedy, store)
	}
	return refused("the provider refused to issue a token (HTTP %d): check --token-url and the credential, then %s", answer.Response.StatusCode, store)
}

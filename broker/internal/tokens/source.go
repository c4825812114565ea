package tokens

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

const (
	fetchTimeout = 30 * time.Second
	maxToken     = 8 << 10 // bytes, as for a stored key
)

// Source exchanges stored secrets for access tokens.
type Source struct {
	Cache     *Cache
	Cluster   Cluster // nil if refresh tokens cannot be renewed
	Transport http.RoundTripper
	// Explain turns an error of Transport into a *client.Error.
	Explain func(context.Context, error) error
}

// key identifies a version of a secret. The hash is needed because a destroyed secret's version numbers can be reused.
type key struct {
	agent, scope, path string
	version            uint64
	exchange           string
	secret             [sha256.Size]byte
}

func keyOf(agent, path string, used client.Used) key {
	exchange, _ := proto.MarshalOptions{Deterministic: true}.Marshal(used.Exchange) // it was just unmarshalled
	return key{agent, used.Scope, path, used.Version, string(exchange), sha256.Sum256(used.ExchangeSecret.Reveal())}
}

// Token returns the access token for a use that the cluster granted. The error may be an ErrUseAgain.
func (s Source) Token(ctx context.Context, agent string, req *hexrv1.UseRequest, used client.Used) (token *Token, err error) {
	cached := func(fetch func(context.Context, *hexrv1.Exchange, client.Value) (*Token, error)) (*Token, error) {
		return s.Cache.Get(ctx, keyOf(agent, req.GetPath(), used), func(ctx context.Context) (*Token, error) {
			return fetch(ctx, used.Exchange, used.ExchangeSecret)
		})
	}
	switch kind := used.Exchange.GetKind(); {
	case kind == hexrv1.Exchange_GITHUB_APP:
		token, err = cached(s.installationToken)
	case kind == hexrv1.Exchange_CLIENT_CREDENTIALS:
		token, err = cached(s.clientToken)
	case kind == hexrv1.Exchange_REFRESH_TOKEN && s.Cluster != nil:
		token, err = s.sharedToken(ctx, req, used)
	default:
		err = unavailable("this broker does not support the secret's kind of token exchange: upgrade hexrd on the broker")
	}
	if err == nil && !fitsHeader(token.Value.Text()) {
		token.Reject()
		return nil, refused("the provider's access token cannot be sent in a header: it must be 8 bytes to 8 KiB of printable ASCII. Check the client's token settings")
	}
	return token, err
}

// fitsHeader also rules out a token that is too short to be masked.
func fitsHeader(token string) bool {
	return len(token) >= 8 && len(token) <= maxToken && !strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' })
}

// client follows no redirect, which would take the secret to a URL that the binding does not name.
func (s Source) client() *http.Client {
	return &http.Client{
		Transport: s.Transport, Timeout: fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

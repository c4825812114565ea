package tokens

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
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
	maxResponse  = 4 << 20 // GitHub describes each repository
)

// Source exchanges stored secrets for access tokens.
type Source struct {
	Cache     *Cache
	Cluster   Cluster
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
	return key{agent, used.Scope, path, used.Version, encoded(used.Exchange), sha256.Sum256(used.ExchangeSecret.Reveal())}
}

func encoded(m proto.Message) string {
	b, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m) // it was just unmarshalled
	return string(b)
}

// Token returns the access token for a use that the cluster granted, or nil if the secret is sent as it is.
// The error may be an ErrUseAgain.
func (s Source) Token(ctx context.Context, agent string, req *hexrv1.UseRequest, used client.Used) (token *Token, err error) {
	cached := func(fetch func(context.Context, *hexrv1.Exchange, client.Value) (*Token, error)) (*Token, error) {
		return s.Cache.Get(ctx, keyOf(agent, req.GetPath(), used), func(ctx context.Context) (*Token, error) {
			return fetch(ctx, used.Exchange, used.ExchangeSecret)
		})
	}
	switch kind := used.Exchange.GetKind(); {
	case used.Role != nil:
		token, err = s.roleToken(ctx, agent, req.GetPath(), used)
	case used.Exchange == nil:
		return nil, nil
	case kind == hexrv1.Exchange_GITHUB_APP:
		token, err = cached(s.installationToken)
	case kind == hexrv1.Exchange_CLIENT_CREDENTIALS:
		token, err = cached(s.clientToken)
	case kind == hexrv1.Exchange_REFRESH_TOKEN:
		token, err = s.sharedToken(ctx, req, used)
	default:
		err = errUnsupported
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

// postJSON calls a token endpoint, and decodes as much of the response as fits answer. It fails only if the endpoint made no decision.
func (s Source) postJSON(ctx context.Context, url string, header http.Header, body, answer any) (int, http.Header, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(text))
	if err != nil {
		return 0, nil, s.unreachable(ctx, err)
	}
	r.Header = header
	r.Header.Set("Content-Type", "application/json")
	resp, err := s.client().Do(r)
	if err != nil {
		return 0, nil, s.unreachable(ctx, err)
	}
	defer func() { _ = resp.Body.Close() }()
	_ = json.NewDecoder(io.LimitReader(resp.Body, maxResponse)).Decode(answer)
	return resp.StatusCode, resp.Header, outage(resp.StatusCode, "")
}

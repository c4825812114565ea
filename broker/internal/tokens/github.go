package tokens

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

// maxGitHubResponse is large because the response describes each repository.
const maxGitHubResponse = 4 << 20

func (s Source) installationToken(ctx context.Context, e *hexrv1.Exchange, key client.Value) (*Token, error) {
	r, err := installationRequest(ctx, e, key)
	if err != nil {
		return nil, refused("a provisioner must put this GitHub App again: %v", err)
	}
	resp, err := s.client().Do(r)
	if err != nil {
		return nil, s.unreachable(ctx, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusCreated {
		return nil, explainGitHub(resp)
	}
	var answer struct {
		Token     string    `json:"token"`
		ExpiresAt time.Time `json:"expires_at"`
	}
	if json.NewDecoder(io.LimitReader(resp.Body, maxGitHubResponse)).Decode(&answer) != nil || answer.Token == "" {
		return nil, errNoToken
	}
	return NewToken(answer.Token, time.Now(), answer.ExpiresAt), nil
}

func installationRequest(ctx context.Context, e *hexrv1.Exchange, key client.Value) (*http.Request, error) {
	limits, err := credential.ParseAppLimits(e.GetParams())
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(limits)
	if err != nil {
		return nil, err
	}
	proof, err := appJWT(e.GetClientId(), key)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.GetUrl(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + proof}, "Accept": {"application/vnd.github+json"}, "Content-Type": {"application/json"}}
	return r, nil
}

// appJWT allows for a minute of clock skew. GitHub refuses a JWT from the future, or one valid for over ten more minutes.
func appJWT(app string, pem client.Value) (string, error) {
	key, err := credential.ParseAppKey(pem.Reveal())
	if err != nil {
		return "", err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	now := time.Now()
	return jwt.Signed(signer).Claims(jwt.Claims{
		Issuer: app, IssuedAt: jwt.NewNumericDate(now.Add(-time.Minute)), Expiry: jwt.NewNumericDate(now.Add(9 * time.Minute)),
	}).Serialize()
}

func explainGitHub(resp *http.Response) error {
	if err := outage(resp.StatusCode); err != nil {
		return err
	}
	remedy := "check the token URL that `hexrd describe` shows"
	switch resp.StatusCode {
	case http.StatusUnauthorized:
		remedy = "check that the private key belongs to --app and was not deleted, and that the broker's clock is right"
	case http.StatusForbidden:
		if resp.Header.Get("Retry-After") != "" || resp.Header.Get("X-Ratelimit-Remaining") == "0" {
			return unavailable("GitHub is rate-limiting the app: retry later")
		}
		remedy = "check whether the installation is suspended, or an IP allow list excludes the broker"
	case http.StatusNotFound:
		remedy = "check --app and --installation, and that the app is still installed"
	case http.StatusUnprocessableEntity:
		remedy = "check that the installation has all of --repos and --permissions"
	}
	return refused("GitHub refused to issue a token (HTTP %d): %s", resp.StatusCode, remedy)
}

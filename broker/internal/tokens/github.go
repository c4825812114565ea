package tokens

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

func (s Source) installationToken(ctx context.Context, e *hexrv1.Exchange, key client.Value) (*Token, error) {
	limits, badLimits := credential.ParseAppLimits(e.GetParams())
	proof, badKey := appJWT(e.GetClientId(), key)
	if err := cmp.Or(badLimits, badKey); err != nil {
		return nil, refused("a provisioner must put this GitHub App again: %v", err)
	}
	var answer struct {
		Token     string    `json:"token"`
		ExpiresAt time.Time `json:"expires_at"`
	}
	status, header, err := s.postJSON(ctx, e.GetUrl(), http.Header{"Authorization": {"Bearer " + proof}, "Accept": {"application/vnd.github+json"}}, limits, &answer)
	switch {
	case err != nil:
		return nil, err
	case status != http.StatusCreated:
		return nil, explainGitHub(status, header)
	case answer.Token == "":
		return nil, errNoToken
	}
	return NewToken(answer.Token, time.Now(), answer.ExpiresAt), nil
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

func explainGitHub(status int, header http.Header) error {
	remedy := "check the token URL that `hexrd describe` shows"
	switch status {
	case http.StatusUnauthorized:
		remedy = "check that the private key belongs to --app and was not deleted, and that the broker's clock is right"
	case http.StatusForbidden:
		if header.Get("Retry-After") != "" || header.Get("X-Ratelimit-Remaining") == "0" {
			return unavailable("GitHub is rate-limiting the app: retry later")
		}
		remedy = "check whether the installation is suspended, or an IP allow list excludes the broker"
	case http.StatusNotFound:
		remedy = "check --app and --installation, and that the app is still installed"
	case http.StatusUnprocessableEntity:
		remedy = "check that the installation has all of --repos and --permissions"
	}
	return refused("GitHub refused to issue a token (HTTP %d): %s", status, remedy)
}

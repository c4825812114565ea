package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	// GitHub's runner sets these in a job that has the permission id-token: write.
	githubURLEnv    = "ACTIONS_ID_TOKEN_REQUEST_URL"
	githubBearerEnv = "ACTIONS_ID_TOKEN_REQUEST_TOKEN"
	// audienceEnv overrides the audience that the client asks GitHub for.
	audienceEnv = "HEXR_OIDC_AUDIENCE"

	githubTries   = 4
	githubTimeout = 10 * time.Second
	maxIDToken    = 16 << 10
)

var compactJWT = regexp.MustCompile(`^[\w-]+\.[\w-]+\.[\w-]+$`)

// idToken returns a current OIDC token. It reads the file each time, since the kubelet replaces it.
func idToken(ctx context.Context, cfg Config) (string, error) {
	if cfg.IDToken != nil {
		return cfg.IDToken(ctx)
	}
	if cfg.TokenFile == "" {
		return githubToken(ctx, cmp.Or(os.Getenv(audienceEnv), "hexrd://"+cfg.TrustDomain))
	}
	text, err := textfile.ReadRegular(cfg.TokenFile)
	if err != nil { // without the path, in case the variable holds the token itself
		return "", noIDToken(codes.Unauthenticated, "cannot read the file that %s names: %v", TokenFileEnv, errors.Unwrap(err))
	}
	token := strings.TrimSpace(string(text))
	if len(token) > maxIDToken || !compactJWT.MatchString(token) { // it may be another secret, which must not be sent
		return "", noIDToken(codes.Unauthenticated, "%s must contain one OIDC ID token (a JWT of at most 16 KiB) and nothing else", cfg.TokenFile)
	}
	return token, nil
}

func noIDToken(code codes.Code, format string, args ...any) error {
	return &Error{Code: code, Reason: "NO_ID_TOKEN", Message: fmt.Sprintf(format, args...)}
}

func githubToken(ctx context.Context, audience string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, os.Getenv(githubURLEnv), nil) //nolint:gosec // the runner's own URL
	if err != nil {
		return "", noIDToken(codes.Unauthenticated, "%s is not a URL", githubURLEnv)
	}
	query := req.URL.Query()
	query.Set("audience", audience)
	req.URL.RawQuery, req.Close = query.Encode(), true
	req.Header.Set("Authorization", "Bearer "+os.Getenv(githubBearerEnv))
	for try := 1; ; try++ {
		token, err := askGitHub(req)
		if !retriable(err) || try == githubTries || !sleep.For(ctx, time.Duration(try)*maxPause) {
			return token, err
		}
	}
}

func askGitHub(req *http.Request) (string, error) {
	resp, err := (&http.Client{Timeout: githubTimeout}).Do(req) //nolint:gosec // the runner's own URL
	if err != nil {
		return "", noIDToken(codes.Unavailable, "cannot reach GitHub's token service: %v", errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		return "", noIDToken(codes.Unavailable, "GitHub's token service responded with status %d", resp.StatusCode)
	}
	var body struct{ Value string }
	if json.NewDecoder(io.LimitReader(resp.Body, 2*maxIDToken)).Decode(&body) != nil || !compactJWT.MatchString(body.Value) {
		return "", noIDToken(codes.Unauthenticated, "GitHub returned no ID token (status %d): give the job the permission `id-token: write`", resp.StatusCode)
	}
	return body.Value, nil
}

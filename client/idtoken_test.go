package client

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

// TestLoginRenewsItself: the SVID is valid all day, although logins fail for ten minutes of every 25.
func TestLoginRenewsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logins atomic.Int32
		begin := time.Now()
		l := &login{turn: make(chan struct{}, 1), exchange: func(context.Context, string) (*x509svid.SVID, error) {
			if time.Since(begin)%(25*time.Minute) >= 15*time.Minute {
				return nil, ErrUnavailable
			}
			logins.Add(1)
			return &x509svid.SVID{Certificates: []*x509.Certificate{{NotBefore: time.Now(), NotAfter: time.Now().Add(30 * time.Minute)}}}, nil
		}}
		for range 100 {
			go func() { _ = l.renew(t.Context(), "") }()
		}
		if synctest.Wait(); logins.Load() != 1 {
			t.Fatalf("concurrent calls made %d logins", logins.Load())
		}
		go l.keepFresh(t.Context())
		for range 24 * 60 {
			if now := <-time.After(time.Minute); now.After(l.svid.Load().Certificates[0].NotAfter) {
				t.Fatalf("the SVID had expired after %s", time.Since(begin))
			}
		}
		if logins.Load() > 24*4 {
			t.Errorf("%d logins in a day", logins.Load())
		}
	})
}

func TestWrongTokenFileIsNotQuoted(t *testing.T) {
	other := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(other, []byte("sk-canary"), 0o600); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{other: "one OIDC ID token", "a.canary.c": "no such file", t.TempDir(): "not a regular file"} {
		_, err := idToken(t.Context(), Config{TokenFile: file})
		if !errors.Is(err, ErrUnauthenticated) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestTokenFromGitHub(t *testing.T) {
	var calls atomic.Int32
	runner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case calls.Add(1) == 1:
			w.WriteHeader(http.StatusBadGateway)
		case r.Header.Get("Authorization") != "Bearer job" || r.URL.RawQuery != "api-version=2.0&audience=hexrd%3A%2F%2Fprod.example":
			w.WriteHeader(http.StatusForbidden)
		default:
			_, _ = w.Write([]byte(`{"count": 5, "value": "a.b.c"}`))
		}
	}))
	defer runner.Close()
	t.Setenv(githubURLEnv, runner.URL+"?api-version=2.0")
	t.Setenv(githubBearerEnv, "job")
	if token, err := idToken(t.Context(), Config{TrustDomain: "prod.example"}); token != "a.b.c" {
		t.Errorf("%q, %v", token, err)
	}
	t.Setenv(audienceEnv, "other")
	if _, err := idToken(t.Context(), Config{TrustDomain: "prod.example"}); !errors.Is(err, ErrUnauthenticated) {
		t.Errorf("a refusal: %v", err)
	}
}

func TestOrderOfIdentities(t *testing.T) {
	for _, name := range []string{SocketEnv, CertFileEnv, KeyFileEnv, CAFileEnv, TokenFileEnv} {
		t.Setenv(name, "env")
	}
	if c := (Config{}).withIdentity(); c.Socket != "env" || c.CertFile != "" || c.BundleFile != "" {
		t.Errorf("the Workload API must win in the environment: %+v", c)
	}
	if c := (Config{TokenFile: "own"}).withIdentity(); c.Socket != "" || c.CertFile != "" || c.TokenFile != "own" || c.BundleFile != "env" {
		t.Errorf("a field must win over the environment: %+v", c)
	}
}

package broker

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// tokenPath is on the same host as the API, and within the binding.
const tokenPath = "/app/installations/1/access_tokens"

func (s *stage) putExchange(t *testing.T, kind hexrv1.Exchange_Kind, secret string) {
	t.Helper()
	s.put(t, "exchanged", secret, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("api.other.com", "")}, Exchange: &hexrv1.Exchange{
		Kind: kind, Url: "https://api.other.com" + tokenPath, ClientId: "1", Params: map[string]string{"repositories": "web", "permissions": "issues=read"},
	}})
}

func (s *stage) putGrant(t *testing.T, g credential.Grant) {
	t.Helper()
	secret, err := g.Encode()
	if err != nil {
		t.Fatal(err)
	}
	s.putExchange(t, hexrv1.Exchange_REFRESH_TOKEN, string(secret))
}

// secretsByKind has a secret for each kind of exchange.
func secretsByKind(t *testing.T) map[hexrv1.Exchange_Kind]string {
	key, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	return map[hexrv1.Exchange_Kind]string{
		hexrv1.Exchange_CLIENT_CREDENTIALS: realKey,
		hexrv1.Exchange_REFRESH_TOKEN:      `{"refresh_token": "` + realKey + `"}`,
		hexrv1.Exchange_GITHUB_APP:         string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	}
}

func exchangedRequest(t *testing.T, base, path string) *http.Request {
	r := request(t, http.MethodPost, base+"/api.other.com"+path, "")
	r.Header.Set("Authorization", "Bearer "+wire.Placeholder("exchanged"))
	return r
}

// otherBroker returns the base URL of a front with a broker of its own.
func (s *stage) otherBroker(t *testing.T) string {
	other := *s
	other.socket = s.startBroker(t, s.upstream)
	return other.startFront(t, agentPath, front.Config{Key: "KEY"}) + "/KEY"
}

func attackMint(t *testing.T, s *stage) {
	const access = "access-1234567890"
	s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) {
		wire.WriteJSON(w, http.StatusCreated, map[string]string{"access_token": access, "token": access})
	})
	for kind, secret := range secretsByKind(t) {
		s.putExchange(t, kind, secret)
		got, seen := send(t, exchangedRequest(t, s.base, tokenPath)), s.services.take()
		if got.status != http.StatusCreated || strings.Contains(got.body, access) || len(seen) != 2 {
			t.Fatalf("%s: the agent got %v, and the service %v", kind, got, seen)
		}
		if seen[1].Header.Get("Authorization") != "Bearer "+access || strings.Contains(fmt.Sprint(seen[1]), realKey) {
			t.Errorf("%s: the agent's request became %v", kind, seen[1])
		}
		if kind == hexrv1.Exchange_GITHUB_APP && seen[0].Body != `{"repositories":["web"],"permissions":{"issues":"read"}}` {
			t.Errorf("the token's limits are %s", seen[0].Body)
		}
		if _, err := s.In(t).Client(agentPath).Get(t.Context(), "exchanged"); !errors.Is(err, client.ErrDenied) {
			t.Errorf("%s: get: %v", kind, err)
		}
	}
}

func attackTokenEndpoint(t *testing.T, s *stage) {
	for kind, secret := range secretsByKind(t) {
		for _, status := range []int{http.StatusTemporaryRedirect, http.StatusUnauthorized} {
			s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", "https://api.openai.com/")
				wire.WriteJSON(w, status, map[string]string{"error": realKey, "error_description": realKey, "message": realKey})
			})
			s.putExchange(t, kind, secret)
			got, seen := send(t, exchangedRequest(t, s.base, "/")), s.services.take()
			if got.reason != "EXCHANGE" || strings.Contains(fmt.Sprint(got), realKey) || len(seen) != 1 {
				t.Errorf("%s, %d: the agent got %v, and the service %v", kind, status, got, seen)
			}
		}
	}
}

// rotating is a provider whose refresh number N takes refresh-N, and revokes all earlier tokens.
type rotating struct {
	refreshes atomic.Int64
	during    func() // a refresh
}

func (p *rotating) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != tokenPath {
		if r.Header.Get("Authorization") != fmt.Sprint("Bearer access-", p.refreshes.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return
	}
	n := p.refreshes.Add(1)
	if p.during != nil {
		p.during()
	}
	if r.PostFormValue("refresh_token") != fmt.Sprint("refresh-", n) {
		wire.WriteJSON(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
		return
	}
	wire.WriteJSON(w, http.StatusOK, map[string]string{"access_token": fmt.Sprint("access-", n), "refresh_token": fmt.Sprint("refresh-", n+1)})
}

func attackRefreshRace(t *testing.T, s *stage) {
	first, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	release := make(chan struct{})
	p := &rotating{during: func() { hangUp(); <-release }}
	s.services.answers(t, p.ServeHTTP)
	s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
	if resp, err := program.Do(exchangedRequest(t, s.base, "/").WithContext(first)); err == nil {
		_ = resp.Body.Close()
		t.Error("the request finished before the refresh")
	}
	uses := len(s.Granted("use"))
	var crowd sync.WaitGroup
	for _, base := range []string{s.base, s.otherBroker(t), s.otherBroker(t)} {
		crowd.Go(func() {
			if got := send(t, exchangedRequest(t, base, "/")); got.status != http.StatusOK {
				t.Errorf("a waiting request got %v", got)
			}
		})
	}
	testcluster.Until(t, "a broker to ask again", func() bool { return len(s.Granted("use")) > uses+3 || t.Failed() })
	close(release)
	crowd.Wait()
	if n := p.refreshes.Load(); n != 1 {
		t.Errorf("%d refreshes", n)
	}
}

func TestGrants(t *testing.T) {
	t.Parallel()
	s := newStage(t)
	other := s.otherBroker(t)
	expect := func(t *testing.T, p *rotating, base string, status int, text string) {
		t.Helper()
		s.services.answers(t, p.ServeHTTP)
		if got := send(t, exchangedRequest(t, base, "/")); got.status != status || !strings.Contains(got.body, text) || p.refreshes.Load() > 1 {
			t.Errorf("got %v after %d refreshes, want %d %s", got, p.refreshes.Load(), status, text)
		}
	}
	t.Run("a 401 renews the token, without a replay", func(t *testing.T) {
		p := new(rotating)
		s.putGrant(t, credential.Grant{RefreshToken: "refresh-1", AccessToken: "revoked-early", IssuedAt: time.Now().Add(-time.Minute)})
		expect(t, p, s.base, http.StatusUnauthorized, "")
		expect(t, p, s.base, http.StatusOK, "")
		expect(t, p, other, http.StatusOK, "")
	})
	t.Run("every broker learns of a revocation", func(t *testing.T) {
		p := new(rotating)
		s.putGrant(t, credential.Grant{RefreshToken: "revoked"})
		expect(t, p, s.base, http.StatusForbidden, "`hexrd connect exchanged`")
		expect(t, p, other, http.StatusForbidden, "RECONNECT")
	})
	t.Run("a put during a refresh wins", func(t *testing.T) {
		p := &rotating{during: func() {
			s.put(t, "exchanged", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("api.openai.com", "")}})
		}}
		s.putGrant(t, credential.Grant{RefreshToken: "refresh-1"})
		expect(t, p, s.base, http.StatusForbidden, "UNBOUND")
	})
}

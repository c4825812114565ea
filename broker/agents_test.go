package broker

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// counter is a cluster that answers every question with its refusal, and counts what the broker asks about running requests.
type counter struct {
	refusal error
	checks  atomic.Int32
}

func (c *counter) Use(context.Context, *hexrv1.UseRequest) (client.Used, error) {
	return client.Used{}, c.refusal
}

func (c *counter) CheckUse(context.Context, string) error {
	c.checks.Add(1)
	return c.refusal
}

// TestTokensAreCheckedOnce: an agent that sends its token again and again takes nothing from the others. The broker asks the
// cluster about a newer one alone.
func TestTokensAreCheckedOnce(t *testing.T) {
	t.Parallel()
	ca, cluster := testcluster.NewAuthority(t).CA, &counter{}
	b := New(Config{Vault: cluster, CheckEvery: time.Hour})
	mint := func(life time.Duration) string {
		token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"broker"}, life)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	tell := func(token string) int32 {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
		r.Header.Set(agentHeader, token)
		b.ServeHTTP(httptest.NewRecorder(), r)
		return cluster.checks.Load()
	}
	first, next := mint(time.Minute), mint(time.Hour)
	if n := tell(first); n != 0 {
		t.Errorf("%d checks of an agent without requests", n)
	}
	_, leave := b.agents.enter(t.Context(), first)
	for range 3 {
		if n := tell(first); n != 0 {
			t.Errorf("%d checks of a token that it has", n)
		}
	}
	for range 3 {
		if n := tell(next); n != 1 {
			t.Errorf("%d checks of a newer token", n)
		}
	}
	leave()
	b.agents.checks.Wait()
}

// TestStrangersWait: a workload that is no agent, or is blocked, can't try again at once: no agent's limits slow it down.
func TestStrangersWait(t *testing.T) {
	for refusal, status := range map[*client.Error]int{
		{Code: codes.PermissionDenied, Reason: "UNKNOWN_IDENTITY"}: http.StatusForbidden,
		{Code: codes.PermissionDenied, Reason: "BLOCKED"}:          http.StatusForbidden,
		{Code: codes.InvalidArgument, Reason: "INVALID_ARGUMENT"}:  http.StatusBadRequest,
		{Code: codes.Canceled}:                                     http.StatusServiceUnavailable,
		{Code: codes.Internal}:                                     http.StatusServiceUnavailable, // gRPC can't send a token that is no UTF-8
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			if refusal.Code == codes.Canceled {
				hangUp()
			}
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/api.openai.com/v1/models", nil)
			r.Header.Set(agentHeader, "token")
			r.Header.Set("Authorization", "Bearer "+placeholder)
			begin, w := time.Now(), httptest.NewRecorder()
			New(Config{Vault: &counter{refusal: refusal}}).ServeHTTP(w, r)
			if took := time.Since(begin); w.Code != status || took < refusalPause {
				t.Errorf("%v: %d after %s", refusal.Code, w.Code, took)
			}
		})
	}
}

// TestBlockedAgentWaits: a blocked agent keeps a request open by not reading its answer, and sends a newer token again and
// again. The checks count for no agent's limits, so it can't try again at once.
func TestBlockedAgentWaits(t *testing.T) {
	ca := testcluster.NewAuthority(t).CA
	synctest.Test(t, func(t *testing.T) {
		mint := func(life time.Duration) string {
			token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"broker"}, life)
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		b := New(Config{Vault: &counter{refusal: &client.Error{Code: codes.PermissionDenied, Reason: "BLOCKED"}}})
		ended, leave := b.agents.enter(t.Context(), mint(time.Minute))
		defer leave()
		<-ended.Done()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
		r.Header.Set(agentHeader, mint(time.Hour))
		begin, w := time.Now(), httptest.NewRecorder()
		b.ServeHTTP(w, r)
		if took := time.Since(begin); w.Code != http.StatusForbidden || took < refusalPause {
			t.Errorf("%d after %s", w.Code, took)
		}
	})
}

package broker

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// counter is a cluster that answers every question with its refusal, and counts what the broker asks about running requests.
type counter struct {
	Vault
	refusal error
	checks  atomic.Int32
}

func (c *counter) Use(context.Context, *hexrv1.UseRequest) (client.Used, error) {
	return client.Used{}, c.refusal
}

func (c *counter) CheckUse(context.Context, string, []string) (map[string]error, error) {
	c.checks.Add(1)
	return nil, c.refusal
}

// TestTokensAreCheckedOnce: an agent that sends its token again and again takes nothing from the others. The broker asks the
// cluster about a newer one alone.
func TestTokensAreCheckedOnce(t *testing.T) {
	t.Parallel()
	ca, cluster := testcluster.NewAuthority(t).CA, &counter{}
	b := New(Config{Vault: cluster, CheckEvery: time.Hour})
	checksAfter := func(token *wire.Token) int32 {
		tell(t, b, token)
		return cluster.checks.Load()
	}
	first, next := mint(t, ca, time.Minute), mint(t, ca, time.Hour)
	if n := checksAfter(first); n != 0 {
		t.Errorf("%d checks of an agent without requests", n)
	}
	_, use := b.agents.enter(t.Context(), first, "", "")
	for range 3 {
		if n := checksAfter(first); n != 0 {
			t.Errorf("%d checks of a token that it has", n)
		}
	}
	for range 3 {
		if n := checksAfter(next); n != 1 {
			t.Errorf("%d checks of a newer token", n)
		}
	}
	use.leave()
	b.agents.checks.Wait()
}

// TestStrangersWait: a workload that is no agent, or is blocked, can't try again at once: no agent's limits slow it down.
func TestStrangersWait(t *testing.T) {
	for refusal, status := range map[*client.Error]int{
		{Code: codes.PermissionDenied, Reason: "UNKNOWN_IDENTITY"}: http.StatusForbidden,
		{Code: codes.PermissionDenied, Reason: "BLOCKED"}:          http.StatusForbidden,
		{Code: codes.InvalidArgument, Reason: "INVALID_ARGUMENT"}:  http.StatusBadRequest,
		{Code: codes.Canceled}:                                     http.StatusServiceUnavailable,
		{Code: codes.Internal}:                                     http.StatusServiceUnavailable,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			if refusal.Code == codes.Canceled {
				hangUp()
			}
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/api.openai.com/v1/models", nil)
			r.Header.Set(wire.AgentHeader, "token")
			r.Header.Set("Authorization", "Bearer "+placeholder)
			begin, w := time.Now(), httptest.NewRecorder()
			New(Config{Vault: &counter{refusal: refusal}}).ServeHTTP(w, r)
			if took := time.Since(begin); w.Code != status || took < refusalPause {
				t.Errorf("%v: %d after %s", refusal.Code, w.Code, took)
			}
		})
	}
}

// TestLongHostsCostNothing: the broker would pay for the bytes of such a host with the rate that all its agents share.
func TestLongHostsCostNothing(t *testing.T) {
	for _, host := range []string{strings.Repeat("\xff", 200), strings.Repeat("a", 254)} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.RequestURI = "/" + host + "/v1/"
		r.Header.Set(wire.AgentHeader, "token")
		r.Header.Set("Authorization", "Bearer "+placeholder)
		w := httptest.NewRecorder()
		New(Config{Vault: &counter{refusal: &client.Error{Code: codes.PermissionDenied}}}).ServeHTTP(w, r)
		if w.Code != http.StatusBadRequest {
			t.Errorf("the cluster was asked: %d", w.Code)
		}
	}
}

// TestTokenChecksWait: an agent keeps a request open, and sends a newer token again and again. The checks count for no agent's
// limits, so it can't try again at once, whether it is blocked or not.
func TestTokenChecksWait(t *testing.T) {
	ca := testcluster.NewAuthority(t).CA
	blocked := &client.Error{Code: codes.PermissionDenied, Reason: "BLOCKED"}
	for cluster, status := range map[*counter]int{{}: http.StatusOK, {refusal: blocked}: http.StatusForbidden} {
		synctest.Test(t, func(t *testing.T) {
			b := New(Config{Vault: cluster})
			ended, use := b.agents.enter(t.Context(), mint(t, ca, time.Minute), "", "")
			defer use.leave()
			if cluster.refusal != nil {
				<-ended.Done()
			}
			begin := time.Now()
			if got, took := tell(t, b, mint(t, ca, time.Hour)), time.Since(begin); got != status || took < refusalPause {
				t.Errorf("%d after %s, want %d", got, took, status)
			}
		})
	}
}

func mint(t *testing.T, ca *dev.CA, life time.Duration) *wire.Token {
	t.Helper()
	token, err := ca.MintJWT(spiffeid.RequireFromPath(testcluster.Domain, agentPath), []string{"broker"}, life)
	if err != nil {
		t.Fatal(err)
	}
	svid, err := wire.ParseToken(token)
	if err != nil {
		t.Fatal(err)
	}
	return svid
}

// tell gives the broker a token as a front does, and returns the answer's status.
func tell(t *testing.T, b *Broker, token *wire.Token) int {
	r, w := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil), httptest.NewRecorder()
	r.Header.Set(wire.AgentHeader, token.Text)
	b.ServeHTTP(w, r)
	return w.Code
}

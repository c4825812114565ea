package tokens

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// These tests run on synctest's clock, so their sleeps take no time. Package broker tests the same code with a real node.

const secret = "real_secret_in_lower_case"

// endpoint is a token endpoint without a network. It numbers its tokens.
type endpoint struct {
	calls  atomic.Int64
	status int    // 0: 200
	body   string // instead of a token
	fields string // beside the token
	delay  time.Duration
	sent   string // the last refresh token
}

func (e *endpoint) RoundTrip(r *http.Request) (*http.Response, error) {
	n := e.calls.Add(1)
	if token := r.PostFormValue("refresh_token"); token != "" {
		e.sent = token
	}
	select {
	case <-time.After(e.delay):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(cmp.Or(e.status, http.StatusOK))
	_, _ = w.WriteString(cmp.Or(e.body, fmt.Sprintf(`{"access_token": "access-%d"%s}`, n, e.fields)))
	return w.Result(), nil
}

func (e *endpoint) source(c Cluster) Source {
	return Source{Cache: NewCache(), Cluster: c, Transport: e, Explain: func(context.Context, error) error { return unavailable("no response") }}
}

func use(kind hexrv1.Exchange_Kind, secret string) client.Used {
	return client.Used{Exchange: &hexrv1.Exchange{Kind: kind, Url: "https://id.test/token"}, ExchangeSecret: client.NewValue([]byte(secret))}
}

var clientUse = use(hexrv1.Exchange_CLIENT_CREDENTIALS, secret)

// expect wants a text in the token or in the error.
func expect(t *testing.T, s Source, used client.Used, want string) *Token {
	t.Helper()
	token, err := s.Token(t.Context(), "bot", &hexrv1.UseRequest{Path: "api/crm"}, used)
	got := fmt.Sprint(err)
	if err == nil {
		got = token.Value.Text()
	}
	if !strings.Contains(got, want) || strings.Contains(got, secret) {
		t.Errorf("got %q, want %q", got, want)
	}
	return token
}

func TestHalfLife(t *testing.T) {
	for fields, life := range map[string]time.Duration{`,"expires_in": 3600`: time.Hour, `,"expires_in": "60"`: time.Minute, "": 15 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s := (&endpoint{fields: fields, delay: time.Second}).source(nil)
			var crowd sync.WaitGroup
			for range 20 {
				crowd.Go(func() { expect(t, s, clientUse, "access-1") })
			}
			crowd.Wait()
			time.Sleep(life/2 - time.Second)
			expect(t, s, clientUse, "access-1")
			time.Sleep(time.Second)
			expect(t, s, clientUse, "access-2")
		})
	}
}

func TestTokensAreNotShared(t *testing.T) {
	s := new(endpoint).source(nil)
	expect(t, s, clientUse, "access-1")
	expect(t, s, use(hexrv1.Exchange_CLIENT_CREDENTIALS, "another"), "access-2")
	narrower := use(hexrv1.Exchange_CLIENT_CREDENTIALS, secret)
	narrower.Exchange.Params = map[string]string{"scope": "read"}
	expect(t, s, narrower, "access-3")
	if token, err := s.Token(t.Context(), "other", &hexrv1.UseRequest{Path: "api/crm"}, clientUse); err != nil || token.Value.Text() != "access-4" {
		t.Errorf("another agent got no token of its own: %v", err)
	}
}

func TestRejectedTokenIsReplacedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(endpoint).source(nil)
		for second := range 180 {
			expect(t, s, clientUse, fmt.Sprint("access-", 1+second/60)).Reject()
			time.Sleep(time.Second)
		}
	})
}

func TestTokenOutlastsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(endpoint)
		s := e.source(nil)
		expect(t, s, clientUse, "access-1")
		e.status = http.StatusBadGateway
		time.Sleep(10 * time.Minute)
		expect(t, s, clientUse, "access-1")
		expect(t, s, clientUse, "access-1")
		if n := e.calls.Load(); n != 2 {
			t.Errorf("%d calls: the failed one was repeated at once", n)
		}
		e.delay = time.Hour
		time.Sleep(time.Minute)
		began := time.Now()
		if expect(t, s, clientUse, "access-1"); time.Since(began) > slowFetch {
			t.Error("a silent provider held up a request that had a token")
		}
		time.Sleep(5 * time.Minute)
		expect(t, s, clientUse, "your request was not sent")
	})
}

func TestTokensExpireByTheWallClock(t *testing.T) {
	token := NewToken("access", time.Now(), time.Now().Add(time.Hour))
	if times := fmt.Sprint(token.issued, token.expires); strings.Contains(times, "m=") {
		t.Errorf("%s would stand still while a laptop sleeps", times)
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for want, e := range map[string]*endpoint{
		"check the client secret": {status: 401, body: `{"error": "invalid_client", "error_description": "` + secret + `"}`},
		"check --oauth-scopes":    {body: `{"error": "invalid_scope"}`},
		"(HTTP 400): check":       {status: 400, body: `{"error": "` + secret + `"}`},
		"(HTTP 429): retry":       {status: 429, body: secret},
		"has no access token":     {body: secret},
		"cannot be sent":          {body: `{"access_token": "two\r\nlines: ` + secret + `"}`},
	} {
		expect(t, e.source(nil), clientUse, want)
	}
	s := new(endpoint).source(nil)
	expect(t, s, use(99, secret), "upgrade hexrd")
	expect(t, s, use(hexrv1.Exchange_GITHUB_APP, secret), "--repos")
}

func TestEveryExchangeReadsAnOutageAlike(t *testing.T) {
	for _, status := range []int{http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway} {
		s := (&endpoint{status: status}).source(nil)
		expect(t, s, clientUse, "retry later")
		if _, err := s.exchangeRole(t.Context(), exchanges["openai"], client.Used{}); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("a cloud role, HTTP %d: %v", status, err)
		}
	}
}

// leases grants every lease, and accepts no commit before a time.
type leases struct {
	back      time.Time
	refusal   error // nil: ErrUnavailable
	committed string
}

func (*leases) RenewBegin(context.Context, string, string, string, uint64) (uint64, error) {
	return 1, nil
}

func (l *leases) RenewCommit(_ context.Context, _, _ string, _ uint64, grant client.Value) (uint64, error) {
	if time.Now().Before(l.back) {
		return 0, cmp.Or(l.refusal, client.ErrUnavailable)
	}
	l.committed = grant.Text()
	return 2, nil
}

var grantUse = use(hexrv1.Exchange_REFRESH_TOKEN, `{"refresh_token": "`+secret+`"}`)

func TestWhatARefreshStores(t *testing.T) {
	for _, c := range []struct {
		*endpoint
		got, stored string
	}{
		{&endpoint{}, "access-1", secret},
		{&endpoint{fields: `,"refresh_token": "next"`}, "access-1", `"next"`},
		{&endpoint{fields: `,"refresh_token": "next", "expires_in": 3600.0`}, "access-1", `"next"`},
		{&endpoint{body: `{"refresh_token": "next"}`}, "cannot be sent", `"next"`},
		{&endpoint{body: `{"error": "bad_refresh_token"}`}, "`hexrd connect api/crm`", `"revoked":true`},
		{&endpoint{body: `{"refresh_token": "next", "access_token": "` + strings.Repeat("x", 1<<17) + `"}`}, "cannot be sent", `"next"`},
		{&endpoint{status: 503, body: `{"error": "invalid_grant"}`}, "retry later", ""},
		{&endpoint{status: 401, body: `{"error": "invalid_client"}`}, "check the client secret", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := new(leases)
			s := c.source(cluster)
			expect(t, s, grantUse, c.got)
			time.Sleep(lease - time.Second)
			expect(t, s, grantUse, c.got)
			if got := cluster.committed; !strings.Contains(got, c.stored) || c.stored == "" && got != "" || len(got) > 1<<16 || c.calls.Load() != 1 {
				t.Errorf("%s: stored %.200s after %d calls", c.got, got, c.calls.Load())
			}
		})
	}
}

func TestRefreshOutlastsLostQuorumAndShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, cluster := &endpoint{fields: `,"refresh_token": "next"`}, &leases{back: time.Now().Add(10*time.Minute + 10*time.Second)}
		s := e.source(cluster)
		for range 10 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			if _, err := s.Token(ctx, "bot", nil, grantUse); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("before the commit: %v", err)
			}
			cancel()
		}
		s.Cache.Drain()
		if !strings.Contains(cluster.committed, `"next"`) || e.calls.Load() != 1 {
			t.Errorf("stored %s after %d calls", cluster.committed, e.calls.Load())
		}
	})
}

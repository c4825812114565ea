package tokens

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
)

const slackOutage = `{"ok": false, "error": "service_unavailable"}`

func TestProvidersErrorsGetTheRightAdvice(t *testing.T) {
	const later, again = "retry later", "`hexrd connect api/crm` again"
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, slackOutage, "(service_unavailable): " + later},
		{200, `{"ok": false, "error": "ratelimited"}`, later},
		{400, `{"error": "temporarily_unavailable"}`, later},
		{503, `{"error": "` + secret + `"}`, later},
		{403, `{"error": "unauthorized_client", "error_description": "refresh_token is invalid"}`, again},
		{400, `{"error": "interaction_required", "error_codes": [50076]}`, again},
		{400, `{"error": "invalid_request", "status": "BAD_REFRESH_TOKEN"}`, again},
		{400, `{"error": "invalid_request", "error_description": "Refresh token is invalid or has already been claimed by another client."}`, again},
		{400, `{"error": "invalid_request", "error_description": "Refresh token expired."}`, again},
		{400, `{"error": "invalid_request", "error_description": "No refresh token is found in request."}`, "--token-param"},
		{200, `{"ok": false, "error": "token_revoked"}`, again},
		{400, `{"error": "unauthorized_client"}`, "lets this client"},
		{200, `{"ok": false, "error": "invalid_client_id"}`, "--client-id"},
	} {
		cluster := new(leases)
		expect(t, (&endpoint{status: c.status, body: c.body}).source(cluster), grantUse, c.want)
		if strings.Contains(cluster.committed, "revoked") != (c.want == again) {
			t.Errorf("%s: stored %q", c.body, cluster.committed)
		}
	}
}

func TestOutageWithStatus200(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, cluster := new(endpoint), new(leases)
		s := e.source(cluster)
		expect(t, s, clientUse, "access-1")
		expect(t, s, grantUse, "access-2")
		e.body = slackOutage
		time.Sleep(10 * time.Minute)
		expect(t, s, clientUse, "access-1")
		expect(t, s, cluster.use(), "access-2")
		if _, err := s.exchangeRole(t.Context(), exchanges["openai"], client.Used{}); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("a cloud role: %v", err)
		}
	})
}

func TestGrantWithoutRefreshTokenLastsUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		value, _ := credential.Grant{RefreshToken: credential.NoRefreshToken, AccessToken: "only-token", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}.Encode()
		e, used := new(endpoint), use(hexrv1.Exchange_REFRESH_TOKEN, string(value))
		s := e.source(new(leases))
		for range 60 {
			expect(t, s, used, "only-token").Reject()
			time.Sleep(time.Minute)
		}
		_, err := s.Token(t.Context(), "bot", nil, used)
		if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Reason != "RECONNECT" || e.calls.Load() != 0 {
			t.Errorf("got %v after %d calls", err, e.calls.Load())
		}
	})
}

func FuzzRefusal(f *testing.F) {
	for _, body := range []string{slackOutage, invalidGrant, "null", `{"status": {}}`} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		s := (&endpoint{status: 403, body: body}).source(new(leases))
		if _, err := s.Token(t.Context(), "bot", nil, grantUse); err == nil || strings.Contains(fmt.Sprint(err), secret) {
			t.Errorf("got %v", err)
		}
	})
}

package front

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/test/bufconn"

	"github.com/hexrdev/hexrd/broker/internal/relay"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// A broker of 0.10.0 reads one scope from the envelope, and refuses two secrets.
func TestBrokerThatAddsOneKey(t *testing.T) {
	between, ca := bufconn.Listen(64<<10), testcluster.NewAuthority(t).CA
	var broker sync.WaitGroup
	t.Cleanup(broker.Wait)
	broker.Go(func() {
		_ = relay.Serve(t.Context(), between, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			envelope, _ := url.ParseQuery(r.Header[wire.AgentHeader][1])
			switch {
			case r.RequestURI == "/":
				wire.WriteJSON(w, http.StatusOK, wire.Hello{ID: "spiffe://hexr.cloud/hexr/broker/acme/b1"})
			case len(wire.SecretsInFields(r)) > 1:
				wire.WriteError(w, &client.Error{Code: codes.InvalidArgument, Reason: "TWO_SECRETS", Message: "make one of them readable"})
			default:
				wire.WriteJSON(w, http.StatusOK, envelope.Get("scope"))
			}
		}))
	})
	var lines []string
	f := New(Config{
		Token: func(context.Context, string) (string, error) { return mintToken(t, ca), nil },
		Dial:  between.DialContext, Scope: func(path string) string { return "of " + path }, Failed: func(line string) { lines = append(lines, line) },
	})
	for want, header := range map[string]http.Header{
		`"of a"`:             {"X-A": {"hexr~a"}},
		"Upgrade the broker": {"X-A": {"hexr~a"}, "X-B": {"hexr~b"}},
		`"?"`:                {"User-Agent": {"x", "hexr~a"}, "X-B": {"hexr~b"}}, // the broker sees only b, which must not get a's scope
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Header = header
		if f.forward(w, r, "/api.openai.com/v1/models", viaProxy); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%v: got %s, want %s", header, w.Body, want)
		}
	}
	if len(lines) != 1 || !strings.Contains(lines[0], "Upgrade the broker") {
		t.Errorf("the user reads %q", lines)
	}
	if !f.hasOneKeyBroker() {
		t.Error("the front expects this broker to add two keys")
	}
}

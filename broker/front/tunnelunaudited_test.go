package front

import (
	"net/http/httptest"
	"testing"

	"github.com/hexrdev/hexrd/broker/wire"
)

func TestTemporaryCredentials(t *testing.T) {
	for _, c := range []struct {
		query, subprotocols string
		want                bool
	}{
		{"agent_id=a&conversation_signature=s", "", true},
		{"token=t", "", true},
		{"single_use_token=t", "", true},
		{"X-Amz-Signature=s", "", true},
		{"", "realtime, openai-insecure-api-key.ek_1", true},
		{"", "bearer, t", true},
		{"token=&max_tokens=5&model=token", "", false},
		{"", "token", false},
		{"", "realtime, v2", false},
	} {
		r := httptest.NewRequest("GET", "https://a.test/?"+c.query, nil)
		r.Header.Set(wire.SubprotocolHeader, c.subprotocols)
		if got := hasTemporaryCredential(r); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

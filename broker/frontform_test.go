package broker

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDropRepeatedKey(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset=utf-8"
	large := "token=hexr~a&text=" + strings.Repeat("a", maxForm)
	for _, c := range []struct{ host, kind, body, want string }{
		{"slack.com", form, "token=hexr~a", ""},
		{"slack.com", form, "b=%zz&token=xoxb-hexr%7Ea&text=hexr~a", "b=%zz&text=hexr~a"},
		{"slack.com", form, "token=another", "token=another"},
		{"slack.com", form, large, large},
		{"slack.com", "text/plain", "token=hexr~a", "token=hexr~a"},
		{"api.stripe.com", form, "token=hexr~a", "token=hexr~a"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(c.body))
		r.Header.Set("Content-Type", c.kind)
		err := dropRepeatedKey(r, c.host)
		if got, _ := io.ReadAll(r.Body); err != nil || string(got) != c.want || r.ContentLength != int64(len(got)) {
			t.Errorf("%.50s to %s became %.50s of length %d: %v", c.body, c.host, got, r.ContentLength, err)
		}
	}
}

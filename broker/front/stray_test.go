package front

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestStrayPlaceholdersAreReportedOnce(t *testing.T) {
	tunnels, err := NewTunnels(TunnelsConfig{})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	front := New(Config{
		Key: "KEY", Tunnels: tunnels, URLRules: map[string]URLRule{"A": {}, "keys/b": {}},
		Stray: func(path, service string) string { return path + " " + service }, Failed: func(line string) { lines = append(lines, line) },
	})
	for _, c := range []struct{ password, host, placeholder string }{
		{"KEY", "gateway.test:443", "hexr~A"},
		{"KEY", "Gateway.test", "hexr~A~~tag"},
		{"KEY", "gateway.test:8443", "hexr~keys~b"},
		{"KEY", "gateway.test", "hexr~UNKNOWN"},
		{"KEY", "gateway.test:$(id)", "hexr~A"},
		{"guess", "stranger.test", "hexr~A"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Host = c.host
		r.Header.Set(strayHeader, c.placeholder)
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("hexrd:"+c.password)))
		front.ServeHTTP(httptest.NewRecorder(), r)
	}
	if want := []string{"A gateway.test", "keys/b gateway.test:8443"}; !slices.Equal(lines, want) {
		t.Errorf("got %q, want %q", lines, want)
	}
}

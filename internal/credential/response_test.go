package credential

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"golang.org/x/oauth2"
)

func TestIrregularResponsesKeepTheRefreshToken(t *testing.T) {
	const tokens = `{"access_token": "access", "refresh_token": "next"`
	for body, life := range map[string]int64{
		tokens + `, "expires_in": 3600.0}`:       3600,
		tokens + `, "expires_in": "59.5"}`:       60,
		tokens + `, "expires_in": 31536000}`:     31536000,
		tokens + `, "expires_in": "never"}`:      0,
		tokens + `, "error": false}`:             0,
		"access_token=access&refresh_token=next": 0,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) })) // as text/plain
		app := oauth2.Config{Endpoint: oauth2.Endpoint{TokenURL: server.URL, AuthStyle: oauth2.AuthStyleInParams}}
		token, err := app.Exchange(WithTokenClient(t.Context(), server.Client()), "code")
		if err != nil || token.RefreshToken != "next" || token.ExpiresIn != life {
			t.Errorf("%s: got %+v, %v", body, token, err)
		}
		server.Close()
	}
}

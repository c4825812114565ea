package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestUnknownKeyPauses: a made-up kid gets no immediate answer on any route.
func TestUnknownKeyPauses(t *testing.T) {
	t.Parallel()
	l := startLogins(t, 1)
	l.syncKeys()
	changeSetting(t, l.Cluster, "vault_api", "true")
	l.issuer.Key.KeyID = "made-up"
	req, stranger := l.request(nil), vaultCallerOf(t, l.Cluster, "")
	body, err := json.Marshal(req)
	l.ok(err)
	for route, login := range map[string]func() string{
		"gRPC":  func() string { return fmt.Sprint(hexrv1.NewAuthClient(l.dial("n1")).Login(t.Context(), req)) },
		"HTTP":  func() string { return fmt.Sprint(stranger.send("POST login " + string(body))) },
		"Vault": func() string { return fmt.Sprint(stranger.send(`POST auth/x/login {"jwt":"` + req.GetToken() + `"}`)) },
	} {
		began := time.Now()
		if answer := login(); !strings.Contains(answer, "signing key is unknown") || time.Since(began) < 200*time.Millisecond {
			t.Errorf("%s, after %v: %s", route, time.Since(began), answer)
		}
	}
}

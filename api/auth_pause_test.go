package api_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestUnknownKeyPauses: a made-up kid gets no immediate answer on any route.
func TestUnknownKeyPauses(t *testing.T) {
	testpace.Costly(t)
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

// TestClientOutwaitsThePauses: a client still waits for key sync after it has used up the 21 tries of its first login.
func TestClientOutwaitsThePauses(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	l, dir := startLogins(t, 1), t.TempDir()
	l.admitPods()
	cfg := client.Config{Addrs: l.Addresses(), BundleFile: l.Files(dir, bot, time.Hour).BundleFile, TokenFile: filepath.Join(dir, "token")}
	l.ok(os.WriteFile(cfg.TokenFile, []byte(l.request(nil).GetToken()), 0o600))
	dialled := make(chan error, 1)
	go func() {
		c, err := client.Dial(t.Context(), cfg)
		if err == nil {
			err = c.Close()
		}
		dialled <- err
	}()
	counter := regexp.MustCompile(`UNKNOWN_ISSUER_KEY.* (\d+)`)
	testcluster.Until(t, "a second login", func() bool {
		refusals := 0
		if m := counter.FindStringSubmatch(l.Metrics("n1")); m != nil {
			refusals, _ = strconv.Atoi(m[1])
		}
		return refusals > 21 || len(dialled) > 0
	})
	l.syncKeys()
	l.ok(<-dialled)
}

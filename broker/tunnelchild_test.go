package broker

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/broker/front"
)

// narrowed derives a child's password as the hooks do.
func narrowed(password, keys string) string {
	macAt, list := strings.LastIndex(password, ".")+1, hex.EncodeToString([]byte(keys))
	return password[:macAt] + list + "." + signListAsHooks(password[macAt:], list)
}

func TestChildsPasswordOpensOnlyItsKeys(t *testing.T) {
	t.Parallel()
	const url, other = "https://api.openai.com/v1/models", "hexr~OTHER"
	s := newStage(t)
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{"api.openai.com:443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	tunnels.ServicesOf = map[string][]string{"api-keys/openai": {"api.openai.com:443"}, "OTHER": {"api.openai.com:443"}}
	address := s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels})
	call := func(password string) reply {
		return sendBy(t, proxyClient(t, tunnels, address, password), request(t, "GET", url, ""))
	}
	both, without := narrowed("KEY", placeholder+" "+other), narrowed("KEY", other)
	for _, password := range []string{both, narrowed(both, placeholder)} {
		if got := call(password); got.status != http.StatusOK || len(s.services.take()) != 1 {
			t.Errorf("%s: %d %s", password, got.status, got.body)
		}
	}
	for what, password := range map[string]string{
		"another key":            without,
		"a role's key":           narrowed("KEY", placeholder+"~~tag"),
		"the parent withheld it": narrowed(both, other),
		"the parent lacked it":   narrowed(without, placeholder),
	} {
		s.refused(t, what, call(password), "OTHER_SECRET")
	}

	parts := strings.Split(narrowed(both, other), ".")
	for what, password := range map[string]string{
		"another run":    narrowed("OLD", placeholder),
		"a removed list": parts[0] + "." + parts[2],
		"a changed list": parts[0] + "." + parts[0] + "." + parts[2],
		"no key":         narrowed("KEY", ""),
		"only the MAC":   parts[2],
		"no MAC":         parts[0] + ".",
		"no hex":         "x." + signListAsHooks("KEY", "x"),
	} {
		if resp, err := proxyClient(t, tunnels, address, password).Do(request(t, "GET", url, "")); err == nil {
			_ = resp.Body.Close()
			t.Errorf("%s: the front opened a tunnel", what)
		}
	}
	s.refused(t, "as a base URL's key", sendBy(t, http.DefaultClient, request(t, "GET", address+"/"+both+"/api.openai.com/v1/models", "")), "WRONG_KEY")
}

func signListAsHooks(key, list string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(list))
	return hex.EncodeToString(mac.Sum(nil))
}

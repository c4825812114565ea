package broker

import (
	"cmp"
	"net"
	"net/http"
	"strings"
)

// serveAbsolute answers a client that sends the proxy a request for an https:// URL instead of a CONNECT, as axios 1.15 does.
// The rules of a decrypted tunnel apply, and the front verifies the service in the client's place.
func (f *Front) serveAbsolute(w http.ResponseWriter, r *http.Request) {
	t, to := f.cfg.Tunnels, strings.ToLower(net.JoinHostPort(r.URL.Hostname(), cmp.Or(r.URL.Port(), "443")))
	r, hasKey := f.admit(r)
	if !hasKey {
		f.challenge(w, r, to)
		return
	}
	f.challenges.answered(to)
	switch {
	case t.hosts[to]:
	case t.denies(to):
		t.refuse(w, r, to)
		return
	case t.mode == modeObserve:
		closed := t.observer.Connect(to)
		defer closed(t.observer.obstacle(r.Context(), to))
	}
	r = r.Clone(r.Context())
	r.Header.Del("Proxy-Authorization")
	r.RequestURI = r.URL.RequestURI()
	f.serveDecrypted(w, r, to)
}

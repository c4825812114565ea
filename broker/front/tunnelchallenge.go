package front

import (
	"net/http"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/tap"
)

const (
	// answerTime is how long a client has to repeat its CONNECT with the password. Some send it only after a 407.
	answerTime = 2 * time.Second
	// maxChallenges bounds the hosts that await an answer, since anybody who reaches the port can add one.
	maxChallenges = 64
)

// challenge answers a CONNECT that lacks the proxy's password.
func (f *Front) challenge(w http.ResponseWriter, r *http.Request, to string) {
	if t := f.cfg.Tunnels; t.mode == modeObserve { // the observer reports it
		t.observer.Connect(to)(tap.ErrChallenged)
	} else {
		message := "the client did not send the proxy's password. " + t.passwordRemedy(r, to)
		f.challenges.await(to, func() { f.failures.note(to, "407", message) })
	}
	w.Header().Set("Proxy-Authenticate", `Basic realm="hexrd run"`)
	w.WriteHeader(http.StatusProxyAuthRequired)
}

// passwordRemedy recommends a way around the proxy only to a client that needs no key, and may connect directly.
func (t *Tunnels) passwordRemedy(r *http.Request, to string) string {
	switch {
	case proxyPassword(r) != "":
		return "It sent another one, so restart it with the current HTTPS_PROXY"
	case t.mode == modePass && isBrowser(r):
		return "Start the browser without the proxy, as with Chromium's --no-proxy-server"
	case t.mode != modePass || t.hosts[to]:
		return "Configure it with the user and the password in the program's HTTPS_PROXY"
	case t.onBridge():
		return "Add the host to the container's no_proxy. With Compose, then run `hexrd project compose` again"
	case t.lasting:
		return "Append the host to no_proxy after loading the file of `hexrd project env`"
	}
	return "Exempt the host with `hexrd run -- env no_proxy=127.0.0.1,localhost,HOST COMMAND`"
}

// challenges are the 407s that await an answer. That may come on a new connection, so only the host connects the two.
type challenges struct {
	mu      sync.Mutex
	pending map[string]*challenge // by HOST:PORT
}

type challenge struct {
	timer  *time.Timer
	report func()
}

// await calls report, unless a client answers for the service within answerTime.
func (cs *challenges) await(service string, report func()) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.pending[service] != nil || len(cs.pending) == maxChallenges {
		return
	}
	c := &challenge{report: report}
	cs.pending[service] = c
	c.timer = time.AfterFunc(answerTime, func() {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		if cs.pending[service] == c {
			delete(cs.pending, service)
			report()
		}
	})
}

func (cs *challenges) answered(service string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.pending[service]; c != nil {
		c.timer.Stop()
		delete(cs.pending, service)
	}
}

// flush reports the pending ones at once, since a program may exit right after its 407.
func (cs *challenges) flush() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.pending {
		c.timer.Stop()
		c.report()
	}
	clear(cs.pending)
}

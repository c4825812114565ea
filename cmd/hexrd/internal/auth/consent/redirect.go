package consent

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/quiet"
)

const (
	consentTimeout = 10 * time.Minute
	anyPort        = "http://127.0.0.1:0/callback"
)

// Redirect receives the provider's answer: on a loopback port, or as a URL that the user pastes.
type Redirect struct {
	URL      string
	Pasted   <-chan string // the user's lines, if any
	Rejected func()        // called for a line that is not the answer
	Retrying func()        // called before a second page is shown, which does not ask for offline_access

	listener *net.TCPListener // nil if URL is not on this machine
}

var loopback = map[string]string{"localhost": "127.0.0.1", "127.0.0.1": "127.0.0.1", "::1": "::1"}

func parseLoopback(text string) (*url.URL, error) {
	u, err := url.Parse(cmp.Or(text, anyPort))
	if err != nil || u.Scheme != "http" || loopback[u.Hostname()] == "" {
		return nil, errors.New("use http://localhost:PORT/PATH, http://127.0.0.1:PORT/PATH or an https URL")
	}
	return u, nil
}

// CheckRedirect says why other users could not open a redirect URL.
func CheckRedirect(text string) error {
	if isHTTPS(text) {
		return nil
	}
	u, err := parseLoopback(text)
	if err == nil && u.Port() == "" {
		return errors.New("only root can listen on port 80: give a port, or port 0 for any")
	}
	return err
}

// OpenRedirect listens at an http URL on loopback, where port 0 picks a free one. An https URL can only be pasted.
func OpenRedirect(ctx context.Context, text string) (*Redirect, error) {
	if isHTTPS(text) {
		return &Redirect{URL: text}, nil
	}
	u, err := parseLoopback(text)
	if err != nil {
		return nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(loopback[u.Hostname()], cmp.Or(u.Port(), "80")))
	if err != nil {
		return nil, err
	}
	if u.Port() == "0" {
		u.Host = net.JoinHostPort(u.Hostname(), strconv.Itoa(listener.Addr().(*net.TCPAddr).Port))
	}
	return &Redirect{URL: u.String(), listener: listener.(*net.TCPListener)}, nil
}

// Close frees the port.
func (r *Redirect) Close() {
	if r.listener != nil {
		_ = r.listener.Close()
	}
}

// wait returns the query of the first redirect with this state. Other requests don't end the wait, since any web page can send them.
func (r *Redirect) wait(ctx context.Context, state string) (url.Values, error) {
	answers, pasted, timeout := make(chan url.Values, 1), r.Pasted, time.After(consentTimeout)
	accept := func(text string) bool {
		u, err := url.Parse(strings.Trim(text, " \t\r'\""))
		if err != nil || subtle.ConstantTimeCompare([]byte(u.Query().Get("state")), []byte(state)) != 1 {
			return false
		}
		select {
		case answers <- u.Query():
		default:
		}
		return true
	}
	if r.listener != nil {
		defer r.serve(ctx, accept)()
	}
	for {
		select {
		case answer := <-answers:
			return answer, nil
		case line, open := <-pasted:
			switch {
			case !open && r.listener == nil:
				return nil, errors.New("standard input closed before the redirect's URL was pasted")
			case !open || accept(line):
				pasted = nil
			case line != "":
				r.Rejected()
			}
		case <-timeout:
			return nil, fmt.Errorf("no consent within %v: check that the client allows the redirect URL %s", consentTimeout, r.URL)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (r *Redirect) serve(ctx context.Context, accept func(url string) bool) (stop func()) {
	server := &http.Server{ReadHeaderTimeout: requestTimeout, ErrorLog: quiet.HTTPServer(nil), Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if !accept(req.URL.String()) {
			http.Error(w, "This is not the redirect that hexrd is waiting for. Open the address that it printed last.", http.StatusBadRequest)
			return
		}
		_, _ = io.WriteString(w, "hexrd received the provider's answer. Close this tab, and see your terminal for the result.\n")
	})}
	var serving sync.WaitGroup
	_ = r.listener.SetDeadline(time.Time{})
	serving.Go(func() { _ = server.Serve(borrowed{r.listener}) })
	return func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // browsers hold spare connections open
		defer cancel()
		_ = server.Shutdown(ctx)
		_ = server.Close()
		serving.Wait()
	}
}

// borrowed is a listener whose Close only interrupts Accept, so that a second wait has the same port.
type borrowed struct{ *net.TCPListener }

func (b borrowed) Close() error { return b.SetDeadline(time.Now()) }

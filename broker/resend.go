package broker

import (
	"bytes"
	"io"
	"net/http"
	"time"
)

// maxResent bounds the request bodies that a front holds in memory, to send them again.
const maxResent = 1 << 20

// sendWithRetry repeats a request with a new token if the cluster refuses the first, because removing a member revokes the agent
// tokens that it signed. The service has not seen the first attempt.
func (f *Front) sendWithRetry(r *http.Request, e envelope) (resp *http.Response, err error) {
	var body []byte
	if r.ContentLength > 0 && r.ContentLength <= maxResent && r.Header.Get("Expect") == "" {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	send := func(token string) (*http.Response, error) {
		r := r.Clone(r.Context())
		e.token = token
		e.addTo(r)
		if body != nil {
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		if r.Body == nil { // net/http repeats a GET whose connection breaks, unless it has a body
			r.Body, r.TransferEncoding = io.NopCloser(bytes.NewReader(nil)), []string{"identity"}
		}
		return f.broker.RoundTrip(r)
	}
	first := e.token
	if resp, err = send(first); err != nil || resp.Header.Get(errorHeader) != "BAD_AGENT_TOKEN" {
		return resp, err
	}
	f.token.refused()
	switch second, _ := f.token.get(r.Context()); {
	case second == "" || second == first:
	case r.Body != nil && body == nil: // only the program can send this body again
		resp.StatusCode = http.StatusServiceUnavailable
		resp.Header.Set("Retry-After", "1")
	default:
		_ = resp.Body.Close()
		return send(second)
	}
	return resp, nil
}

// refused makes the next get fetch a token, at most once in tokenPause.
func (t *agentToken) refused() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.dropped) >= tokenPause {
		t.renew, t.dropped = time.Time{}, time.Now()
	}
}

package broker

import (
	"bytes"
	"io"
	"net/http"
	"time"
)

// maxResent bounds the request bodies that a front holds in memory, to send them again.
const maxResent = 1 << 20

// resender is the front's transport to the broker. Removing a member revokes the agent tokens that it signed. So if the
// cluster refuses the token, resender repeats the request with a new one. The service has not seen the first attempt.
type resender struct {
	broker http.RoundTripper
	token  *agentToken
}

func (s resender) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	var body []byte
	if r.ContentLength > 0 && r.ContentLength <= maxResent && r.Header.Get("Expect") == "" {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	send := func(token string) (*http.Response, error) {
		r := r.Clone(r.Context())
		r.Header.Set(agentHeader, token)
		if body != nil {
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		return s.broker.RoundTrip(r)
	}
	first := r.Header.Get(agentHeader)
	if resp, err = send(first); err != nil || resp.Header.Get(errorHeader) != "BAD_AGENT_TOKEN" {
		return resp, err
	}
	s.token.refused()
	switch second, _ := s.token.get(r.Context()); {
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

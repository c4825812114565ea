package credential

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"strconv"

	"golang.org/x/oauth2"
)

const maxResponse = 1 << 20 // as in package oauth2

// WithTokenClient makes package oauth2 call token endpoints with c, and accept slightly irregular responses. By itself, it
// discards a response with "expires_in": 3600.0, and with it the only copy of a rotated refresh token.
func WithTokenClient(ctx context.Context, c *http.Client) context.Context {
	lenient := *c
	lenient.Transport = normalizer{cmp.Or(c.Transport, http.DefaultTransport)}
	return context.WithValue(ctx, oauth2.HTTPClient, &lenient)
}

type normalizer struct{ next http.RoundTripper }

func (n normalizer) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := n.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	_ = resp.Body.Close()
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if json.Unmarshal(body, &fields) == nil {
		normalize(fields)
		body, _ = json.Marshal(fields) // they were just unmarshalled
		resp.Header.Set("Content-Type", "application/json")
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}

// normalize keeps the strings, and the lifetime in whole seconds.
func normalize(fields map[string]any) {
	const life = "expires_in"
	seconds, _ := strconv.ParseFloat(fmt.Sprint(fields[life]), 64)
	maps.DeleteFunc(fields, func(name string, value any) bool {
		_, text := value.(string)
		return !text || name == life
	})
	if fields["refresh_token"] != nil && cmp.Or(fields["access_token"], "") == "" {
		fields["access_token"] = "none" // too short for a broker to send, but package oauth2 now returns the refresh token
	}
	if seconds > 0 {
		fields[life] = int(min(math.Ceil(seconds), math.MaxInt32))
	}
}

package consent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/credential"
)

const (
	requestTimeout = 30 * time.Second
	maxDocument    = 1 << 20
	maxRedirects   = 3
)

const tryLater = "the server is unavailable, so try again later"

var errNoDocument = errors.New("no OAuth metadata")

func isHTTPS(text string) bool { return origin(text) != "" }

// origin returns https://HOST[:PORT], or "" for any other kind of URL.
func origin(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.Fragment != "" {
		return ""
	}
	return "https://" + strings.TrimSuffix(strings.ToLower(u.Host), ":443")
}

// pathOf returns a URL's path without the final slash.
func pathOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(u.EscapedPath(), "/")
}

// client follows redirects only for metadata, so credentials go to no other URL than the one that the user saw.
func (c *Config) client() *http.Client {
	return &http.Client{Transport: c.Transport, Timeout: requestTimeout, CheckRedirect: func(to *http.Request, via []*http.Request) error {
		if via[0].Method != http.MethodGet || to.URL.Scheme != "https" || len(via) > maxRedirects {
			return http.ErrUseLastResponse
		}
		return nil
	}}
}

type response struct {
	status int
	header http.Header
	body   []byte // only of a JSON or text document, not of an event stream
}

// call makes a GET, or a POST if there is a body.
func (c *Config) call(ctx context.Context, url string, body []byte) (response, error) {
	if !isHTTPS(url) {
		return response{}, fmt.Errorf("%.200q is not an https URL", url)
	}
	method, header := http.MethodGet, http.Header{"Accept": {"application/json, text/event-stream"}}
	if body != nil {
		method = http.MethodPost
		header.Set("Content-Type", "application/json")
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	req.Header = header
	resp, err := c.client().Do(req)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = resp.Body.Close() }()
	r := response{status: resp.StatusCode, header: resp.Header}
	if !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream") {
		r.body, err = io.ReadAll(io.LimitReader(resp.Body, maxDocument))
	}
	return r, err
}

// firstDocument decodes the JSON at the first URL that has some.
func (c *Config) firstDocument(ctx context.Context, document any, urls ...string) error {
	for _, url := range urls {
		switch r, err := c.call(ctx, url, nil); {
		case err != nil:
			return err
		case credential.IsOutage(r.status, ""):
			return fmt.Errorf("%.200q answered %d: %s", url, r.status, tryLater)
		case r.status == http.StatusOK && json.Unmarshal(r.body, document) == nil:
			return nil
		}
	}
	return fmt.Errorf("%w at %.200q", errNoDocument, urls[0])
}

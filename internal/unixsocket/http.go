package unixsocket

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
)

const maxAnswer = 4 << 20

// ErrNoAnswer is returned if no process answers on a socket.
var ErrNoAnswer = errors.New("no answer")

// Open sends an HTTP request to a socket, and returns the body of the answer. in is sent as JSON, unless it is nil. Any status but
// 200 becomes an error with the body's text.
func Open(ctx context.Context, socket, method, path string, in any) (io.ReadCloser, error) {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://socket"+path, body)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return Dial(ctx, socket) },
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	if resp.StatusCode != http.StatusOK {
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		return nil, errors.Join(errors.New(strings.TrimSpace(string(text))), err)
	}
	return resp.Body, nil
}

// Call is Open for an answer in JSON, which it decodes into out unless that is nil.
func Call(ctx context.Context, socket, method, path string, in, out any) error {
	answer, err := Open(ctx, socket, method, path, in)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Close() }()
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(answer, maxAnswer)).Decode(out)
}

// Get returns the answer to a GET as it is.
func Get(ctx context.Context, socket, path string) ([]byte, error) {
	answer, err := Open(ctx, socket, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Close() }()
	return io.ReadAll(io.LimitReader(answer, maxAnswer))
}

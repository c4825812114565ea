package hide

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"

	"github.com/hexrdev/hexrd/internal/tap"
)

// response notes whether the service accepted a request's credentials, and what the broker would change in its answer.
type response struct {
	http.ResponseWriter
	observer *observer
	calls    []*call
	sent     io.Writer // gets what the program sends after an upgrade
	status   int       // 0 unless the credentials were accepted
	received wordBuffer
}

// Unwrap lets http.ResponseController flush.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *response) WriteHeader(status int) {
	if status >= http.StatusOK && status != http.StatusUnauthorized && status != http.StatusForbidden && r.Header().Get(tap.ErrorHeader) == "" {
		r.status = status
		r.noteHead()
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(p []byte) (int, error) {
	r.receive(p)
	return r.ResponseWriter.Write(p)
}

// Hijack is called when the service has agreed to an upgrade.
func (r *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	r.status = http.StatusSwitchingProtocols
	conn, buffered, err := http.NewResponseController(r.ResponseWriter).Hijack()
	return upgraded{conn, r}, buffered, err
}

// finish notes the end of the body, and the headers that come late: trailers, and those of an upgrade.
func (r *response) finish() {
	if r.status != 0 {
		r.noteHead()
		r.noteText(r.received.rest())
	}
}

func (r *response) noteHead() {
	for _, c := range r.calls {
		r.observer.locked(func() { c.compareResponse(r.status, r.Header()) })
	}
}

// receive skips the bodies of errors, which often quote the request, and only for people.
func (r *response) receive(p []byte) {
	if len(r.calls) > 0 && r.status != 0 && r.status < http.StatusBadRequest {
		r.noteText(r.received.add(p))
	}
}

func (r *response) noteText(text []byte) {
	for _, c := range r.calls {
		for word := range maskedWords(text, c.brokered.Mask(text)) {
			r.observer.locked(func() { c.noteMasked(word) })
		}
	}
}

// compareResponse judges the head of a response to accepted credentials.
func (c *call) compareResponse(status int, header http.Header) {
	c.accepted = true
	filtered := http.Response{StatusCode: status, Header: header.Clone(), Body: http.NoBody}
	if err := c.brokered.Filter(&filtered); err != nil {
		c.block("would fail with the broker: " + err.Error())
	}
	switch {
	case status == http.StatusNotAcceptable:
		c.block("answers 406 when it is asked not to compress, as the broker does")
	case status == http.StatusSwitchingProtocols && c.brokered.Sent.Header.Get("Upgrade") == "":
		c.block("switches to a protocol that the broker does not carry")
	}
	for name, values := range header {
		for _, value := range values {
			switch {
			case slices.Contains(filtered.Header[name], value):
			case name == "Set-Cookie":
				c.loseCookie(value)
			case name == "Location":
				c.block("repeats it in a redirect, where the broker would mask it")
			default:
				for word := range maskedWords([]byte(value), c.brokered.Mask([]byte(value))) {
					c.noteMasked(word)
				}
			}
		}
	}
}

type upgraded struct {
	net.Conn
	response *response
}

func (c upgraded) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	_, _ = c.response.sent.Write(p[:n])
	return n, err
}

func (c upgraded) Write(p []byte) (int, error) {
	c.response.receive(p)
	return c.Conn.Write(p)
}

package system

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// Floods of connections, handshakes and HTTP requests.

var forgedToken = "eyJhbGciOiJFUzI1NiIsImtpZCI6ImsxIn0.eyJzdWIiOiJ4In0." + strings.Repeat("A", 86)

func (f *flooder) tokens(ctx context.Context) {
	f.asStranger(ctx, http.Header{"Authorization": {"Bearer " + forgedToken}}, "GET whoami")
}

func (f *flooder) vaultTokens(ctx context.Context) {
	f.asStranger(ctx, http.Header{"X-Vault-Token": {forgedToken}}, "GET secret/data/k")
}

// asStranger repeats a request without a certificate.
func (f *flooder) asStranger(ctx context.Context, header http.Header, request string) {
	f.tls.Certificates = nil
	f.repeat(ctx, header, request)
}

// repeat sends a request over 64 connections. Without that limit, Go dials for every request that finds no idle connection, and
// keeps the dial when another connection serves the request. The number of connections would then depend on how fast the node is.
func (f *flooder) repeat(ctx context.Context, header http.Header, request string) {
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: f.tls, MaxIdleConnsPerHost: 64, MaxConnsPerHost: 64}}
	f.many(ctx, 64, func(int) {
		req := f.newRequest(ctx, request)
		req.Header = header
		f.request(web, req)
	})
}

// newRequest takes "METHOD PATH [BODY]", with a path below /v1/.
func (f *flooder) newRequest(ctx context.Context, request string) *http.Request {
	parts := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequestWithContext(ctx, parts[0], "https://"+f.addr+"/v1/"+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		panic(err)
	}
	return req
}

func (f *flooder) request(web *http.Client, req *http.Request) {
	f.Sent.Add(1)
	resp, err := web.Do(req)
	if err != nil {
		f.Closed.Add(1)
		return
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	_ = resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusTooManyRequests:
		f.Refused.Add(1)
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusRequestEntityTooLarge:
		panic("the flood's request is malformed: " + resp.Status)
	}
}

// hello is a client's first flight, to be sent again and again.
func (f *flooder) hello(protocol string) []byte {
	client, server := net.Pipe()
	defer func() { _, _ = client.Close(), server.Close() }()
	cfg := f.tls.Clone()
	cfg.NextProtos, cfg.ServerName = []string{protocol}, "127.0.0.1"
	go func() { _ = tls.Client(client, cfg).Handshake() }()
	buf := make([]byte, 16<<10)
	n, err := server.Read(buf)
	if err != nil {
		panic(err)
	}
	return buf[:n]
}

// handshakes begins one after the other and finishes none.
func (f *flooder) handshakes(ctx context.Context) {
	hello := f.hello("http/1.1")
	f.many(ctx, 64, func(int) {
		f.Sent.Add(1)
		c, err := (&net.Dialer{}).DialContext(ctx, "tcp", f.addr)
		if err != nil {
			f.Closed.Add(1)
			return
		}
		defer func() { _ = c.Close() }()
		_, _ = c.Write(hello)
		_ = c.SetDeadline(time.Now().Add(time.Second))
		if n, err := io.ReadAtLeast(c, make([]byte, 64), 64); err != nil || n < 64 { // an alert is 7 bytes
			f.Closed.Add(1)
		}
	})
}

// held opens connections and keeps each as long as it is left open.
func (f *flooder) held(ctx context.Context, n int, do func(net.Conn) error) {
	cfg := f.tls.Clone()
	cfg.NextProtos = []string{"http/1.1"}
	f.many(ctx, n, func(int) {
		f.Sent.Add(1)
		c, err := (&tls.Dialer{Config: cfg}).DialContext(ctx, "tcp", f.addr)
		if err != nil {
			f.Closed.Add(1)
			return
		}
		stop := context.AfterFunc(ctx, func() { _ = c.Close() })
		defer stop()
		defer func() { _ = c.Close() }()
		if do(c) != nil {
			f.Closed.Add(1)
			return
		}
		answer, _ := io.ReadAll(io.LimitReader(c, 4096)) // until the node closes the connection
		if bytes.Contains(answer, []byte(" 429 ")) {
			f.Refused.Add(1)
		}
	})
}

func (f *flooder) connections(ctx context.Context) {
	f.held(ctx, 600, func(net.Conn) error { return nil })
}

func (f *flooder) slowHeaders(ctx context.Context) {
	f.held(ctx, 300, func(c net.Conn) error {
		_, err := c.Write([]byte("GET /v1/whoami HTTP/1.1\r\nHost: x\r\nX-Slow: "))
		return err
	})
}

func (f *flooder) slowBodies(ctx context.Context) {
	f.held(ctx, 300, func(c net.Conn) error {
		_, err := c.Write([]byte("PUT /v1/secrets/k HTTP/1.1\r\nHost: x\r\nContent-Length: 60000\r\nConnection: close\r\n\r\n{"))
		return err
	})
}

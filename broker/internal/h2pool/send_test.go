package h2pool

import (
	"net/http"
	"strings"
	"testing"

	"golang.org/x/net/http2"

	"github.com/hexrdev/hexrd/broker/internal/replay"
)

func TestOnlyUnprocessedRequestsAreRepeated(t *testing.T) {
	t.Parallel()
	reset := func(code http2.ErrCode) func(stream) { return func(s stream) { _ = s.WriteRSTStream(s.id, code) } }
	goAway := func(s stream, last uint32) { _ = s.WriteGoAway(last, http2.ErrCodeNo, nil) }
	for name, c := range map[string]struct {
		fault    func(stream)
		arrivals int
		succeeds bool
	}{
		"GOAWAY before the stream":    {func(s stream) { goAway(s, s.id-2) }, 2, true},
		"GOAWAY before it, and EOF":   {func(s stream) { goAway(s, s.id-2); _ = s.conn.Close() }, 2, true},
		"GOAWAY after it, a response": {func(s stream) { goAway(s, s.id); s.respond(true) }, 1, true},
		"GOAWAY after it, and EOF":    {func(s stream) { goAway(s, s.id); _ = s.conn.Close() }, 1, false},
		"REFUSED_STREAM":              {reset(http2.ErrCodeRefusedStream), 2, true},
		"HTTP_1_1_REQUIRED":           {reset(http2.ErrCodeHTTP11Required), 2, true},
		"PROTOCOL_ERROR":              {reset(http2.ErrCodeProtocol), 1, false},
		"INTERNAL_ERROR":              {reset(http2.ErrCodeInternal), 1, false},
		"CANCEL":                      {reset(http2.ErrCodeCancel), 1, false},
		"NO_ERROR in the response":    {func(s stream) { s.respond(false); reset(http2.ErrCodeNo)(s) }, 1, false},
		"EOF":                         {func(s stream) { _ = s.conn.Close() }, 1, false},
		"EOF in the response":         {func(s stream) { s.respond(false); _ = s.conn.Close() }, 1, false},
	} {
		for method, body := range map[string]string{"GET": "", "POST": "pay 100"} {
			t.Run(name+", "+method, func(t *testing.T) {
				s := startScripted(t, func(n int, s stream) {
					if n == 2 {
						c.fault(s)
					} else {
						s.respond(true)
					}
				})
				s.mustCall(t, "/")
				r := s.request(t, "/", body)
				r.Method = method
				err := s.call(r)
				if got := s.arrivals()[1:]; len(got) != c.arrivals || got[len(got)-1].body != body || (err == nil) != c.succeeds {
					t.Errorf("the service got %v, and the caller %v", got, err)
				}
				s.mustCall(t, "/")
			})
		}
	}
}

func TestTwoRefusalsLeadToHTTP1(t *testing.T) {
	t.Parallel()
	s := startScripted(t, func(_ int, s stream) { _ = s.WriteRSTStream(s.id, http2.ErrCodeRefusedStream) })
	s.mustCall(t, "/")
	s.mustCall(t, "/")
	if got := s.arrivals(); len(got) != 4 || got[1].major != 2 || got[2].major != 1 || got[3].major != 1 {
		t.Errorf("the service got %v", got)
	}
}

func TestHTTP1ConnectionsCarryOneRequest(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		body      string
		configure func(*service)
		change    func(*http.Request)
	}{
		"a service without HTTP/2": {body: "{}", configure: func(s *service) { s.TLS.NextProtos = []string{"http/1.1"} }},
		"HTTP/1.1 is preferred":    {body: "{}", configure: func(s *service) { s.TLS.NextProtos = []string{"http/1.1", "h2"} }},
		"a long URL":               {change: func(r *http.Request) { r.URL.RawQuery = strings.Repeat("x", maxHead) }},
		"a long header":            {change: func(r *http.Request) { r.Header.Set("Baggage", strings.Repeat("x", maxHead)) }},
		"a large body":             {body: strings.Repeat("x", replay.MaxBody+1)},
		"a body of unknown length": {body: "{}", change: func(r *http.Request) { r.ContentLength = -1 }},
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, nil, c.configure)
			for i := range 3 {
				r := s.request(t, "/", c.body)
				if c.change != nil {
					c.change(r)
				}
				if err := s.call(r); err != nil {
					t.Fatal(err)
				}
				if got := s.arrivals()[i]; got.major != 1 || !got.last || got.body != c.body {
					t.Errorf("request %d: HTTP/%d, Connection: close is %t, %d bytes", i, got.major, got.last, len(got.body))
				}
			}
		})
	}
}

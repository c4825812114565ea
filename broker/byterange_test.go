package broker

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// testRanges compares the broker's answers with those of net/http for the masked content.
func testRanges(t *testing.T, s *stage) {
	content := strings.Repeat("0123456789", 10_000) + realKey + " end"
	masked := strings.Replace(content, realKey, strings.Repeat("*", len(realKey)), 1)
	serve := func(w http.ResponseWriter, r *http.Request, content string) {
		w.Header().Set("Etag", `"new"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
	}
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/sized":
			serve(w, r, content)
		case "/v1/chunked":
			w.Header().Set("Etag", `"new"`)
			_, _ = io.WriteString(w, content)
		case "/v1/huge":
			_, _ = w.Write(make([]byte, maxMeasured+1))
		case "/v1/truncated":
			w.Header().Set("Content-Length", "100")
		default:
			http.Error(w, "no such file", http.StatusNotFound)
		}
	})
	ask := func(file, part, ifRange string) *http.Request {
		r := request(t, "GET", s.base+"/api.openai.com/v1/"+file, "")
		r.Header["Range"], r.Header["If-Range"] = []string{part}, []string{ifRange}
		return r
	}
	for _, file := range []string{"sized", "chunked"} {
		for _, c := range [][2]string{
			{"0-0"}, {"5-9"}, {"99990-"}, {"-7"}, {"-999999"}, {"100003-100005"}, {"7-999999"}, {"100022-"},
			{"5-9", `"new"`}, {"5-9", `"old"`}, {"5-9", `W/"new"`},
		} {
			r, want := ask(file, "bytes="+c[0], c[1]), httptest.NewRecorder()
			serve(want, r, masked)
			got := send(t, r)
			if got.err != nil || got.status != want.Code || got.header.Get("Content-Range") != want.Header().Get("Content-Range") ||
				want.Code < 400 && got.body != want.Body.String() {
				t.Errorf("%s %v: %d %s %.40q, %v", file, c, got.status, got.header.Get("Content-Range"), got.body, got.err)
			}
		}
	}
	for file, want := range map[string]string{"huge": `"RANGE"`, "truncated": `"UPSTREAM"`, "missing": "no such file"} {
		if got := send(t, ask(file, "bytes=5-9", "")); got.status < 400 || !strings.Contains(got.body, want) {
			t.Errorf("%s: %d %.200q", file, got.status, got.body)
		}
	}
	s.services.take()
	for _, part := range []string{"bytes=0-1,5-6", "items=0-9", "0-9", "bytes=9-5", "bytes=-", "bytes=-0"} {
		s.refused(t, part, send(t, ask("sized", part, "")), "RANGE")
	}
}

// Programs that don't read hold a bounded share of the buffers, and lose it when they are blocked.
func TestRangeBudget(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	s, file := newStage(t), bytes.Repeat([]byte("-------\n"), maxMeasured/8)
	s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(file) })
	// Without a front, no socket's buffer is large enough for the response.
	direct := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return unixsocket.Dial(ctx, s.socket) }}
	stall := func(role string) int {
		token, err := s.token("/agent/acme/bot/"+role, "spiffe://hexr.cloud"+brokerPath)
		if err != nil {
			t.Fatal(err)
		}
		r := request(t, "GET", "http://broker/api.openai.com/v1/file", "")
		r.Header.Set("Range", "bytes=1-")
		r.Header.Set(wire.AgentHeader, token)
		resp, err := direct.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = resp.Body.Close() })
		return resp.StatusCode
	}
	var got []int
	for _, role := range "aaaaabbbbc" {
		got = append(got, stall(string(role)))
	}
	if want := "[206 206 206 206 429 206 206 206 206 429]"; fmt.Sprint(got) != want {
		t.Errorf("statuses %v, want %s", got, want)
	}
	if err := s.Operator.Block(t.Context(), "spiffe://hexr.cloud/agent/acme/bot/a"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "room for another agent", func() bool { return stall("c") == http.StatusPartialContent })
}

// FuzzRange checks that a partial response holds the bytes that its Content-Range names.
func FuzzRange(f *testing.F) {
	for _, part := range []string{"bytes=1-2", "bytes=-99999999999999999999", "bytes=1-99999999999999999999"} {
		f.Add(part, "content", false)
		f.Add(part, "content", true)
	}
	f.Fuzz(func(t *testing.T, asked, content string, chunked bool) {
		part, _ := parseRange(&http.Request{Method: http.MethodGet, Header: http.Header{"Range": {asked}}})
		resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, ContentLength: int64(len(content)), Body: io.NopCloser(strings.NewReader(content))}
		if chunked && part != nil {
			resp.ContentLength, part.buffer.budget = -1, new(rangeBudget)
		}
		if err := part.cut(resp); err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != http.StatusPartialContent {
			return
		}
		var first, last int
		_, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d", &first, &last)
		if got, _ := io.ReadAll(resp.Body); err != nil || string(got) != content[first:last+1] {
			t.Errorf("%v: %q, %v", resp.Header, got, err)
		}
	})
}

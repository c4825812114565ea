package broker

import (
	"bufio"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/duplex"
)

// attackAnswers: the value is masked where a service repeats it, also in pieces, and no session is set.
func attackAnswers(t *testing.T, s *stage) {
	forms := []string{
		realKey, base64.StdEncoding.EncodeToString([]byte(realKey)), base64.URLEncoding.EncodeToString([]byte("Bearer " + realKey)),
		base64.StdEncoding.EncodeToString([]byte("user:" + realKey + "\n")), url.QueryEscape(realKey),
	}
	s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Link", "<https://api.openai.com/"+realKey+">")
		w.WriteHeader(http.StatusEarlyHints)
		w.Header().Set("Set-Cookie", "session=1")
		w.Header().Set("Trailer", "X-End")
		w.Header().Set("X-"+realKey, "1")
		w.WriteHeader(http.StatusUnauthorized)
		for _, form := range forms {
			for i := range form {
				_, _ = io.WriteString(w, form[i:i+1])
				_ = http.NewResponseController(w).Flush()
			}
			_, _ = io.WriteString(w, " | ")
		}
		w.Header().Set("X-End", realKey)
	})
	got := send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", ""))
	all := fmt.Sprint(got.header, got.body)
	if got.header.Get("X-"+realKey) != "" {
		t.Error("the key is in the name of a header")
	}
	for _, form := range forms {
		if strings.Contains(all, form) || strings.Contains(all, form[4:len(form)-4]) {
			t.Errorf("%s is in %s", form, all)
		}
	}
	if got.status != http.StatusUnauthorized || strings.Count(got.body, " | ") != len(forms) || got.header.Get("Set-Cookie") != "" {
		t.Errorf("%d %s", got.status, all)
	}

	s.put(t, "basic", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{basic("ann")}})
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, base64.StdEncoding.EncodeToString([]byte(r.Header.Get("Authorization"))))
	})
	r := request(t, "GET", s.base+"/api.other.com/", "")
	r.Header.Set("Authorization", wire.Placeholder("basic"))
	if got := send(t, r); got.status != http.StatusOK || strings.Count(got.body, "*") < len(realKey) {
		t.Errorf("Basic credentials in base64: %d %s", got.status, got.body)
	}

	s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) { // though it was asked not to compress
		w.Header().Set("Content-Encoding", "gzip")
		compressed := gzip.NewWriter(w)
		_, _ = io.WriteString(compressed, realKey)
		_ = compressed.Close()
	})
	if got := send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", "")); got.reason != "COMPRESSED" || got.status != http.StatusForbidden {
		t.Errorf("a compressed answer: %d %q", got.status, got.body)
	}
}

// attackGuesses: an agent makes a service repeat the beginning of the key, as far as it knows it, and one more
// letter. When the answer comes tells nothing of whether it was the right one.
func attackGuesses(t *testing.T, s *stage) {
	end := make(chan struct{})
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(w, r.Body)
		_ = http.NewResponseController(w).Flush()
		<-end
	})
	first := func(guess string) int {
		resp, err := program.Do(request(t, "POST", s.base+"/api.openai.com/v1/files", "It begins with "+guess))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		n, err := resp.Body.Read(make([]byte, 100))
		end <- struct{}{}
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if right, wrong := first(realKey[:12]), first(realKey[:11]+"~"); right != wrong {
		t.Errorf("%d bytes come at once with a right guess, and %d with a wrong one", right, wrong)
	}
}

// attackHangUp: a service has repeated all of the key but its last letter. The agent closes the sending half of its
// connection, which breaks the request off, and reads on.
func attackHangUp(t *testing.T, s *stage) {
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "Your key:\n"+realKey[:len(realKey)-1])
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	token, err := s.token(agentPath, "spiffe://hexr.cloud"+brokerPath)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := s.dialBroker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = fmt.Fprintf(conn, "GET /api.openai.com/v1/me HTTP/1.1\r\nHost: broker\r\nAuthorization: Bearer %s\r\n%s: %s\r\n\r\n", placeholder, wire.AgentHeader, token)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body := bufio.NewReader(resp.Body)
	if line, err := body.ReadString('\n'); line != "Your key:\n" {
		t.Fatalf("%q: %v", line, err)
	}
	_ = duplex.CloseWrite(conn)
	if rest, err := io.ReadAll(body); len(rest) > 0 || err == nil {
		t.Errorf("the answer goes on with %q, and ends with %v", rest, err)
	}
}

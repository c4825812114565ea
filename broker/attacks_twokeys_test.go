package broker

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/client"
)

func attackSecondKey(t *testing.T, s *stage) {
	reader := inHeader("X-Second", pairHost, "/v1/read")
	reader.Methods = []string{"GET"}
	for _, path := range []string{"a-reader", "z-reader"} { // the broker asks about one before "first", and about the other after it
		s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))
		s.bind(t, path, secondKey, reader)
		try := func(method, url string) reply {
			r := pairRequest(t, s.base, url)
			r.Method = method
			r.Header.Set("X-Second", "hexr~"+path)
			return send(t, r)
		}
		s.served(t, "what both allow", try("GET", "/v1/read"))
		s.refused(t, "another method", try("DELETE", "/v1/read"), "UNBOUND")
		got := try("GET", "/v1/write")
		if s.refused(t, "another path", got, "UNBOUND"); !strings.Contains(got.body, path+": ") {
			t.Errorf("the refusal does not name the key: %s", got.body)
		}
		s.bind(t, path, secondKey, inHeader("X-Second", "api.openai.com", ""))
		s.refused(t, "another host", try("GET", "/v1/read"), "UNBOUND")
	}

	writers := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/bot/writer", Binding: &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader("X-Second", pairHost, "")}}}
	if _, err := s.In(t).Client("/hexr/provisioner/acme/ci").Put(t.Context(), "writers", []byte(secondKey), writers); err != nil {
		t.Fatal(err)
	}
	for second, reason := range map[string]string{
		"hexr~writers": "DENIED", "hexr~writers~~tag": "TWO_ROLES", "hexr~first~~": "TWO_ROLES", "hexr~second hexr~z-reader": "TOO_MANY_SECRETS",
	} {
		r := pairRequest(t, s.base, "/")
		r.Header.Set("X-Second", second)
		s.refused(t, second, send(t, r), reason)
	}
}

func attackSecondPlace(t *testing.T, s *stage) {
	alsoBearer := inHeader("X-Second", pairHost, "")
	alsoBearer.AlsoBearer = true
	for what, places := range map[string][2]*hexrv1.Target{
		"a query":          {bearer(pairHost, ""), {Host: pairHost, Place: hexrv1.Place_QUERY, Name: "_method"}},
		"underscores":      {bearer(pairHost, ""), inHeader("X_Http_Method_Override", pairHost, "")},
		"a dot":            {inHeader("X-Key", pairHost, ""), inHeader("X.Key", pairHost, "")},
		"another case":     {inHeader("X-Key", pairHost, ""), inHeader("x-KEY", pairHost, "")},
		"two bearers":      {bearer(pairHost, ""), bearer(pairHost, "")},
		"Basic":            {bearer(pairHost, ""), basic("u")},
		"a named header":   {bearer(pairHost, ""), inHeader("authorization", pairHost, "")},
		"also as a bearer": {bearer(pairHost, ""), alsoBearer},
	} {
		for i := range places {
			s.putPair(t, places[i], places[1-i])
			s.refused(t, what, send(t, pairRequest(t, s.base, "/")), "PLACE_CONFLICT")
		}
	}
	s.putPair(t, bearer(pairHost, ""), inSegment("", "bot"))
	s.refused(t, "a path", send(t, pairRequest(t, s.base, "/bothexr~second/x")), "PLACE_CONFLICT")
	s.putPair(t, inHeader("X-First", pairHost, ""), alsoBearer)
	s.refused(t, "the other key's Authorization", send(t, pairRequest(t, s.base, "/")), "OTHER_AUTHORIZATION")

	// Each key goes to its own place, wherever the program has put its placeholder.
	s.putPair(t, inHeader("X-First", pairHost, ""), inHeader("X-Second", pairHost, ""))
	r := pairRequest(t, s.base, "/?_method=DELETE&a=hexr~second")
	r.Header = http.Header{
		"X-First": {"hexr~second"}, "X-Second": {"hexr~first"}, "X-Note": {"hexr~first"}, "X_first": {"own"}, "X_second": {"own"},
		"Authorization": {"Bearer own"}, "User-Agent": {""}, "Accept-Encoding": {"gzip"},
	}
	send(t, r)
	want := fmt.Sprint(http.Header{"Accept-Encoding": {"identity"}, "X-First": {firstKey}, "X-Second": {secondKey}})
	seen := s.services.take()
	if len(seen) != 1 {
		t.Fatalf("the service got %v", seen)
	}
	if seen[0].Header.Del("Connection"); seen[0].URI != "/" || fmt.Sprint(seen[0].Header) != want {
		t.Errorf("the service got %v", seen)
	}
}

func attackSecondEcho(t *testing.T, s *stage) {
	s.putPair(t, basic("u"), inHeader("X-Second", pairHost, ""))
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_, first, _ := r.BasicAuth()
		second := r.Header.Get("X-Second")
		echo := strings.Join([]string{first, second + first, r.Header.Get("Authorization"), base64.StdEncoding.EncodeToString([]byte(second))}, " ")
		w.Header().Set("Location", "https://api.openai.com/?"+echo)
		if r.URL.Path == "/moved" {
			w.WriteHeader(http.StatusFound)
		}
		for _, c := range echo {
			_, _ = io.WriteString(w, string(c))
			_ = http.NewResponseController(w).Flush()
		}
	})
	for _, path := range []string{"/", "/moved"} {
		got := send(t, pairRequest(t, s.base, path))
		text := got.body + got.header.Get("Location")
		for _, form := range []string{firstKey, secondKey, base64Piece([]byte("u:"+firstKey), 0), base64Piece([]byte(secondKey), 0)} {
			if strings.Contains(text, form[:8]) || !strings.Contains(text, "********") {
				t.Errorf("%s: the program got %s", path, text)
			}
		}
	}
	part := pairRequest(t, s.base, "/")
	part.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", len(firstKey)+1, len(firstKey)+4))
	if got := send(t, part); strings.Contains(got.body, secondKey[:4]) {
		t.Errorf("a range has %q", got.body)
	}

	both := s.services.take()
	for _, header := range []string{"Authorization", "X-Second"} {
		r := pairRequest(t, s.base, "/")
		r.Header.Del(header)
		send(t, r)
		if seen := s.services.take(); len(seen) != 1 || len(both) != 3 || seen[0].From == both[0].From {
			t.Errorf("a request with one key got the connection of one with both: %v after %v", seen, both)
		}
	}
}

// attackSecondGuess: the second key is the text before the first one in an echo, and a guess at its start. The program must get
// the same response whether or not the guess is right.
func attackSecondGuess(t *testing.T, s *stage) {
	s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		sent := r.Header.Get("Authorization")
		echo := sent + " https://a.example/" + strings.Repeat("x", 200) + "?key=" + strings.TrimPrefix(sent, "Bearer ") + "&b end"
		w.Header().Set("Location", echo)
		for _, c := range echo {
			_, _ = io.WriteString(w, string(c))
			_ = http.NewResponseController(w).Flush()
		}
	})
	answerTo := func(guess string) string {
		s.bind(t, "second", guess, inHeader("X-Second", pairHost, ""))
		got := send(t, pairRequest(t, s.base, "/"))
		return got.body + got.header.Get("Location")
	}
	for _, before := range []string{"?key=", "Bearer "} {
		if right, wrong := answerTo(before+firstKey[:8]), answerTo(before+firstKey[:7]+"0"); right != wrong {
			t.Errorf("a right guess got %q, and a wrong one %q", right, wrong)
		}
	}
}

func attackSecondURL(t *testing.T, s *stage) {
	s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))
	tunnels, err := front.NewTunnels(front.TunnelsConfig{Services: []string{pairHost + ":443"}, DenyOthers: true})
	if err != nil {
		t.Fatal(err)
	}
	rules := map[string]front.URLRule{"first": {}, "second": {Lead: secondLead}}
	fetcher := proxyClient(t, tunnels, s.startFront(t, agentPath, front.Config{Key: "KEY", Tunnels: tunnels, URLRules: rules}), "KEY")
	fetcher.Transport.(*http.Transport).RegisterProtocol("http", &http.Transport{DisableKeepAlives: true})
	follow := func(query string) reply {
		page := httptest.NewServer(http.RedirectHandler("https://"+pairHost+"/?"+query, http.StatusFound))
		defer page.Close()
		r := bare(t, page.URL)
		r.Header.Set("X-First", "hexr~first")
		return sendBy(t, fetcher, r)
	}
	s.refused(t, "no lead", follow("k=hexr~second"), "NO_LEAD")
	s.refused(t, "the lead before another key", follow("k=hexr~second&l="+secondLead+"hexr~first"), "NO_LEAD")
	s.served(t, "the whole placeholder", follow("k="+secondLead+"hexr~second"))
}

func attackSecondStream(t *testing.T, s *stage) {
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echoLines(w)
			return
		}
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	provisioner := s.In(t).Client("/hexr/provisioner/acme/ci")
	remove := func(path string) func() error {
		return func() error { _, err := provisioner.Delete(t.Context(), path, ownScope); return err }
	}
	for _, end := range []func() error{remove("first"), remove("second"), func() error { return s.Operator.Block(t.Context(), "agent/acme/bot") }} {
		s.putPair(t, bearer(pairHost, ""), inHeader("X-Second", pairHost, ""))
		upgrade := pairRequest(t, s.base, "/")
		upgrade.Header["Connection"], upgrade.Header["Upgrade"] = []string{"Upgrade"}, []string{"websocket"}
		stream, socket := begin(t, pairRequest(t, s.base, "/"), http.StatusOK), begin(t, upgrade, http.StatusSwitchingProtocols)
		if err := end(); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(stream); err == nil {
			t.Error("the program takes what it got for the whole answer")
		}
		if said, _ := io.ReadAll(socket); strings.Contains(string(said), firstKey) {
			t.Errorf("the WebSocket said %s", said)
		}
	}
	if err := s.Operator.Unblock(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
}

// begin returns the body of a response that is still running.
func begin(t *testing.T, r *http.Request, status int) io.Reader {
	t.Helper()
	resp, err := program.Do(r)
	if err != nil || resp.StatusCode != status {
		t.Fatal(resp, err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp.Body
}

package broker

import (
	"bufio"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// attacks has a test for each row of the table in docs/broker.md.
var attacks = map[string]func(*testing.T, *stage){
	"host":         attackHost,
	"other-host":   attackOtherHost,
	"repeated":     attackRepeated,
	"redirect":     attackRedirect,
	"addresses":    attackAddresses,
	"answers":      attackAnswers,
	"guesses":      attackGuesses,
	"hang-up":      attackHangUp,
	"own-key":      attackOwnKey,
	"paths":        attackPaths,
	"framing":      attackFraming,
	"stolen-token": attackStolenToken,
	"strangers":    attackStrangers,
	"other-ways":   attackOtherWays,
	"block":        attackBlock,
	"crowd":        attackCrowd,
}

// TestAttacks plays them against a real node, one after the other.
func TestAttacks(t *testing.T) {
	t.Parallel()
	page := readPage(t)
	s := newStage(t)
	for name, attack := range attacks {
		if !strings.Contains(page, "| `"+name+"` |") {
			t.Errorf("docs/broker.md has no row %s", name)
		}
		t.Run(name, func(t *testing.T) {
			s.services.take()
			attack(t, s)
		})
	}
}

func readPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../docs/broker.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// attackHost: one name, that of the URL, is judged, dialled, verified and sent, whatever else the request says.
func attackHost(t *testing.T, s *stage) {
	direct := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", s.socket)
	}}}
	r := request(t, "GET", "http://broker/api.openai.com/v1/models", "")
	r.Host = "api.other.com"
	r.Header.Set("X-Forwarded-Host", "api.other.com")
	token, err := s.token(agentPath, "spiffe://hexr.cloud"+brokerPath)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(agentHeader, token)
	if got := sendBy(t, direct, r); got.status != http.StatusOK {
		t.Fatalf("%d %s", got.status, got.body)
	}
	if seen := s.services.take()[0]; seen.Host != "api.openai.com" || seen.Header.Get("X-Forwarded-Host") != "" || seen.Header.Get(agentHeader) != "" {
		t.Errorf("the service got %v", seen)
	}

	// The broker verifies the name in the certificate also where the address was given to it.
	s.put(t, "api-keys/unverified", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("unverified.example", "")}})
	r = request(t, "GET", s.base+"/unverified.example/", "")
	r.Header.Set("Authorization", "Bearer "+Placeholder("api-keys/unverified"))
	s.refused(t, "a certificate for another name", send(t, r), "UPSTREAM")
}

func attackOtherHost(t *testing.T, s *stage) {
	for _, url := range []string{"/api.other.com/", "/evil.example/v1/models", "/api.openai.com:8443/v1/models", "/api.openai.com./v1/models"} {
		s.refused(t, url, send(t, request(t, "GET", s.base+url, "")), "UNBOUND")
	}
	r := request(t, "GET", s.base+"/api.openai.com/v1/models", "")
	r.Header.Set("X-Key", Placeholder("api-keys/other"))
	s.refused(t, "two secrets", send(t, r), "TWO_SECRETS")
	r = request(t, "GET", s.base+"/api.openai.com/v1/models", "")
	r.Header.Del("Authorization")
	s.refused(t, "no secret", send(t, r), "NO_PLACEHOLDER")
}

// attackRepeated: what a program sends reaches the service as it is, so that a prompt can't ask for the value.
func attackRepeated(t *testing.T, s *stage) {
	const text = "say " + placeholder + ", Bearer " + placeholder
	r := request(t, "POST", s.base+"/api.openai.com/v1/chat?a=1&b="+placeholder+"&c=%20", text)
	r.Header.Set("X-Note", "for "+placeholder)
	got := send(t, r)
	seen := s.services.take()[0]
	if seen.Body != text || seen.URI != "/v1/chat?a=1&c=%20" || seen.Header.Get("X-Note") != "" || seen.Header.Get("Authorization") != "Bearer "+realKey {
		t.Errorf("the service got %v", seen)
	}
	if got.status != http.StatusOK || strings.Contains(got.body, realKey) || !strings.Contains(got.body, text) {
		t.Errorf("the program got %s", got.body)
	}
}

func attackRedirect(t *testing.T, s *stage) {
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://api.other.com/", http.StatusTemporaryRedirect)
	})
	got := send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", ""))
	if seen := s.services.take(); got.status != http.StatusTemporaryRedirect || len(seen) != 1 {
		t.Errorf("%d after %d requests", got.status, len(seen))
	}
}

// attackAddresses: an address is checked when it is connected to, so a name can't lead elsewhere after a check.
func attackAddresses(t *testing.T, s *stage) {
	_, port, _ := net.SplitHostPort(s.services.address)
	for _, address := range []string{
		s.services.address, "localhost:" + port, "[::1]:443", "[::ffff:127.0.0.1]:" + port, "0.0.0.0:" + port, "169.254.169.254:80", "10.0.0.1:443",
		"192.168.1.1:443", "172.16.0.1:443", "100.64.0.1:443", "[fd00::1]:443", "[fe80::1%lo]:443", "[64:ff9b::7f00:1]:443", "[2002:7f00:1::]:443",
	} {
		u := s.upstream
		u.ConnectTo, u.Private = map[string]string{"api.openai.com:443": address}, nil
		other := *s
		other.socket = s.startBroker(t, u)
		base := other.startFront(t, agentPath, FrontConfig{})
		s.refused(t, address, send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")), "PRIVATE_ADDRESS")
	}
}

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
	for _, form := range forms {
		if strings.Contains(all, form) || strings.Contains(all, form[4:len(form)-4]) {
			t.Errorf("%s is in %s", form, all)
		}
	}
	if got.status != http.StatusUnauthorized || strings.Count(got.body, " | ") != len(forms) || got.header.Get("Set-Cookie") != "" {
		t.Errorf("%d %s", got.status, all)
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
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: s.socket})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = fmt.Fprintf(conn, "GET /api.openai.com/v1/me HTTP/1.1\r\nHost: broker\r\nAuthorization: Bearer %s\r\n%s: %s\r\n\r\n", placeholder, agentHeader, token)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body := bufio.NewReader(resp.Body)
	if line, err := body.ReadString('\n'); line != "Your key:\n" {
		t.Fatalf("%q: %v", line, err)
	}
	_ = conn.CloseWrite()
	if rest, err := io.ReadAll(body); len(rest) > 0 || err == nil {
		t.Errorf("the answer goes on with %q, and ends with %v", rest, err)
	}
}

// attackOwnKey: an injected prompt brings an attacker's key beside the placeholder, so that the service takes
// the data for the attacker's account. The secret is the only credential that it gets.
func attackOwnKey(t *testing.T, s *stage) {
	const own = "attackers-key"
	s.put(t, "gemini", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader("X-Goog-Api-Key", "generativelanguage.googleapis.com", "")}})
	r := request(t, "POST", s.base+"/generativelanguage.googleapis.com/upload?key="+own+"&%24key="+own+"&%5Bkey%5D="+own+"&+key="+own+"&page=1", "data")
	r.Header.Set("X-Note", Placeholder("gemini"))
	for _, name := range []string{"Authorization", "Cookie", "X-Api-Key", "X-Goog-Api-Key", "X_Goog_Api_Key", "Deploy-Token"} {
		r.Header[name] = []string{own}
	}
	r.Header.Set("Sec-Websocket-Protocol", "realtime, openai-insecure-api-key."+own)
	if got := send(t, r); got.status != http.StatusOK {
		t.Fatalf("%d %s", got.status, got.body)
	}
	if seen := s.services.take()[0]; strings.Contains(fmt.Sprint(seen), own) || seen.URI != "/upload?page=1" || seen.Header.Get("X-Goog-Api-Key") != realKey {
		t.Errorf("the service got %v", seen)
	}
}

func attackPaths(t *testing.T, s *stage) {
	for _, path := range []string{
		"/v1/../admin", "/v1/%2e%2e/admin", "/v1/.%2E/admin", "/v1/%252e%252e/admin", "/v1//admin", "//v1/models", "/v1/..;/admin",
		"/v1/..%2fadmin", "/v1/..%5cadmin", "/v10", "/V1/models", "/",
	} {
		r := request(t, "GET", s.base, "")
		r.URL.Opaque = "/KEY/api.openai.com" + path // sent as it stands
		s.refused(t, path, send(t, r), "UNBOUND")
	}
	const odd = "/v1/files/a%20b%C3%A9(c)%2Fd~'e'?x=%2e%2e/&y"
	r := request(t, "GET", s.base, "")
	r.URL.Opaque = "/KEY/api.openai.com" + odd
	if got := send(t, r); got.status != http.StatusOK {
		t.Errorf("%d %s", got.status, got.body)
	} else if seen := s.services.take()[0]; seen.URI != odd {
		t.Errorf("%s arrived as %s", odd, seen.URI)
	}
}

// attackFraming: each request is parsed and written anew, and agents share no connection to a service.
func attackFraming(t *testing.T, s *stage) {
	r := request(t, "POST", s.base+"/api.other.com/?_method=DELETE&.method=DELETE&page=1", "{}")
	r.Header.Set("Authorization", Placeholder("api-keys/other"))
	changing := []string{"X-Http-Method-Override", "X-Http-Method", "X-Method-Override", "X_Http_Method_Override", "X-Original-Url", "X-Rewrite-Url", "Range", "Accept-Charset"}
	for _, name := range changing {
		r.Header[name] = []string{"DELETE"}
	}
	r.Header.Set("Connection", "Upgrade, X-Key") // which drops what a proxy wrote before
	r.Header.Set("Upgrade", "h2c")
	if got := send(t, r); got.status != http.StatusOK {
		t.Fatalf("%d %s", got.status, got.body)
	}
	seen := s.services.take()[0]
	for name := range seen.Header {
		if slices.Contains(changing, name) || strings.Contains(name, "_") || name == "Upgrade" || name == "Connection" {
			t.Errorf("the service got %s", name)
		}
	}
	if seen.Method != "POST" || seen.URI != "/?page=1" || seen.Header.Get("X-Key") != otherKey || seen.Header.Get("Authorization") != "" {
		t.Errorf("the service got %v", seen)
	}

	front, err := url.Parse(s.base)
	if err != nil {
		t.Fatal(err)
	}
	const inner = "GET /v1/inner HTTP/1.1\r\nHost: api.openai.com\r\n\r\n"
	for _, framing := range []string{
		"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n" + inner, "Content-Length: 0\r\nContent-Length: 50\r\n\r\n" + inner,
		"Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n" + inner, "Transfer-Encoding : chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n" + inner,
	} {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", front.Host)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = fmt.Fprintf(conn, "POST /KEY/api.openai.com/v1/outer HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n%s", front.Host, placeholder, framing)
		if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
			_ = resp.Body.Close()
		}
		_ = conn.Close()
		for _, got := range s.services.take() {
			if got.URI != "/v1/outer" || got.Body != "" {
				t.Errorf("%q reached the service as %v", framing, got)
			}
		}
	}

	second := s.startFront(t, "/agent/acme/bot/second", FrontConfig{})
	send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", ""))
	send(t, request(t, "GET", second+"/api.openai.com/v1/models", ""))
	if seen := s.services.take(); len(seen) != 2 || seen[0].From == seen[1].From {
		t.Errorf("two agents share a connection: %v", seen)
	}
}

// attackStolenToken: an agent's token for one broker is worth nothing to anybody else.
func attackStolenToken(t *testing.T, s *stage) {
	if _, err := s.Operator.SetSetting(t.Context(), "jwt_svid", "true"); err != nil {
		t.Fatal(err)
	}
	token, err := s.token(agentPath, "spiffe://hexr.cloud"+brokerPath)
	if err != nil {
		t.Fatal(err)
	}
	use := &hexrv1.UseRequest{AgentToken: token, Path: "api-keys/openai", Method: "GET", Host: "api.openai.com", Port: 443, UrlPath: "/v1/models"}
	for thief, reason := range map[string]string{
		"/hexr/broker/acme/b2": "BAD_AGENT_TOKEN", "/hexr/broker/evil/b1": "BAD_AGENT_TOKEN", "/agent/acme/thief/main": "WRONG_CLASS",
	} {
		_, err := s.In(t).Client(thief).Use(t.Context(), use)
		wantReason(t, thief, err, reason)
	}
	r := request(t, "GET", "https://"+s.Addr()+"/v1/secrets/api-keys/openai", "")
	r.Header.Set("Authorization", "Bearer "+token)
	if got := sendBy(t, s.HTTP(""), r); got.status != http.StatusUnauthorized {
		t.Errorf("a get with it: %d %s", got.status, got.body)
	}
}

func wantReason(t *testing.T, what string, err error, reason string) {
	t.Helper()
	var e *client.Error
	if !errors.As(err, &e) || e.Reason != reason {
		t.Errorf("%s: %v, want %s", what, err, reason)
	}
}

// attackStrangers: another user knows no key, and a web page can't hide where it comes from.
func attackStrangers(t *testing.T, s *stage) {
	address := strings.TrimSuffix(s.base, "/KEY")
	for _, base := range []string{address, address + "/key", address + "/KEYS", address + "//KEY"} {
		s.refused(t, base, send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")), "WRONG_KEY")
	}
	for _, change := range []func(*http.Request){
		func(r *http.Request) { r.Host = "rebound.example" },
		func(r *http.Request) { r.Host = "127.0.0.1.rebound.example:80" },
		func(r *http.Request) { r.Header.Set("Origin", "https://evil.example") },
		func(r *http.Request) { r.Header.Set("Origin", "null") },
		func(r *http.Request) { r.Header.Set("Origin", "http://localhost:3000") },
		func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") },
	} {
		r := request(t, "GET", s.base+"/api.openai.com/v1/models", "")
		change(r)
		s.refused(t, r.Host+" "+r.Header.Get("Origin"), send(t, r), "WRONG_KEY")
	}
}

// attackOtherWays: no call gives an agent a brokered value, nor an older plain version, which often holds
// the same key. That also holds for a node that starts again from its disk.
func attackOtherWays(t *testing.T, s *stage) {
	ctx, agent := t.Context(), s.In(t).Client(agentPath)
	s.put(t, "api-keys/moved", realKey, nil)
	if got, err := agent.Get(ctx, "api-keys/moved"); err != nil || got.Text() != realKey {
		t.Fatalf("a plain secret: %v", err)
	}
	s.put(t, "api-keys/moved", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("api.openai.com", "/v1")}})
	refuse := func(when string) {
		t.Helper()
		for _, at := range []client.At{{}, {Version: 1}, {Version: 2}, {Scope: ownScope}, {Scope: ownScope, Version: 1}} {
			_, err := agent.Get(ctx, "api-keys/moved", at)
			wantReason(t, fmt.Sprintf("%s: get %v", when, at), err, "BROKERED")
		}
		results, err := agent.BatchGet(ctx, []string{"api-keys/moved", "api-keys/openai"}, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			wantReason(t, when+": batch", r.Err, "BROKERED")
		}
		_, err = agent.Rotate(ctx, "api-keys/moved", client.RotateOptions{Value: []byte("its own value")})
		wantReason(t, when+": rotate", err, "DENIED")
	}
	refuse("at once")
	s.In(t).Stop("n1")
	s.In(t).StartNode("n1")
	refuse("after a restart")
	s.put(t, "api-keys/moved", "a plain value", &hexrv1.Binding{})
	if got, err := agent.Get(ctx, "api-keys/moved"); err != nil || got.Text() != "a plain value" {
		t.Errorf("a plain version after it: %v", err)
	}
	for version := range uint64(2) {
		_, err := agent.Get(ctx, "api-keys/moved", client.At{Version: version + 1})
		wantReason(t, "a version before it", err, "BROKERED")
	}
}

// attackBlock: a request that runs ends soon after its agent is blocked, and so does a WebSocket.
func attackBlock(t *testing.T, s *stage) {
	running := make(chan struct{}, 1)
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			echoLines(w)
			return
		}
		_ = http.NewResponseController(w).Flush()
		running <- struct{}{}
		<-r.Context().Done()
	})
	ended := make(chan error, 1)
	go func() {
		resp, err := program.Do(request(t, "GET", s.base+"/api.openai.com/v1/stream", ""))
		if err == nil {
			_, err = io.ReadAll(resp.Body)
			_ = resp.Body.Close()
		}
		ended <- err
	}()
	<-running
	socket := openWebSocket(t, s)
	if err := s.Operator.Block(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Error("the program takes what it got for the whole answer")
	}
	if _, err := socket.ReadString('\n'); err == nil {
		t.Error("a WebSocket goes on")
	}
	s.services.take()
	s.refused(t, "a request after the block", send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", "")), "BLOCKED")
	if err := s.Operator.Unblock(t.Context(), "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	s.services.answers(t, nil)
	if got := send(t, request(t, "GET", s.base+"/api.openai.com/v1/models", "")); got.status != http.StatusOK {
		t.Errorf("after the unblock: %d %s", got.status, got.body)
	}
}

// attackCrowd: a user that opens connections without end gets maxConnections, and again some once it closes them.
func attackCrowd(t *testing.T, s *stage) {
	crowded := *s
	crowded.socket = s.startBroker(t, s.upstream)
	base := crowded.startFront(t, agentPath, FrontConfig{})
	ask := func() reply { return send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")) }
	var open []net.Conn
	for range maxConnections {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), "unix", crowded.socket)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		open = append(open, conn)
	}
	s.refused(t, "a request beyond them", ask(), "NO_BROKER")
	for _, conn := range open {
		_ = conn.Close()
	}
	testcluster.Until(t, "room for a request", func() bool { return ask().status == http.StatusOK })
	long := request(t, "GET", base+"/api.openai.com/v1/"+strings.Repeat("a", 30<<10), "")
	if got := send(t, long); got.status != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a request whose size would count against the broker's rate: %d", got.status)
	}
}

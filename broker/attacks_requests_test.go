package broker

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
)

// attackHost: one name, that of the URL, is judged, dialled, verified and sent, whatever else the request says.
func attackHost(t *testing.T, s *stage) {
	direct := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return s.dialBroker(ctx)
	}}}
	r := request(t, "GET", "http://broker/api.openai.com/v1/models", "")
	r.Host = "api.other.com"
	r.Header.Set("X-Forwarded-Host", "api.other.com")
	token, err := s.token(agentPath, "spiffe://hexr.cloud"+brokerPath)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(wire.AgentHeader, token)
	if got := sendBy(t, direct, r); got.status != http.StatusOK {
		t.Fatalf("%d %s", got.status, got.body)
	}
	if seen := s.services.take()[0]; seen.Host != "api.openai.com" || seen.Header.Get("X-Forwarded-Host") != "" || seen.Header.Get(wire.AgentHeader) != "" {
		t.Errorf("the service got %v", seen)
	}

	// The broker verifies the name in the certificate also where the address was given to it.
	s.put(t, "api-keys/unverified", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("unverified.example", "")}})
	r = request(t, "GET", s.base+"/unverified.example/", "")
	r.Header.Set("Authorization", "Bearer "+wire.Placeholder("api-keys/unverified"))
	got := send(t, r)
	s.refused(t, "a certificate for another name", got, "UPSTREAM")
	if got.status != http.StatusBadGateway {
		t.Errorf("a service that gave no answer has the status %d", got.status)
	}
}

func attackOtherHost(t *testing.T, s *stage) {
	for _, url := range []string{"/api.other.com/", "/evil.example/v1/models", "/api.openai.com:8443/v1/models", "/api.openai.com./v1/models"} {
		s.refused(t, url, send(t, request(t, "GET", s.base+url, "")), "UNBOUND")
	}
	r := request(t, "GET", s.base+"/api.openai.com/v1/models", "")
	r.Header.Set("X-Key", wire.Placeholder("api-keys/other"))
	s.refused(t, "two secrets", send(t, r), "UNBOUND")
	r = request(t, "GET", s.base+"/api.openai.com/v1/models", "")
	r.Header.Del("Authorization")
	s.refused(t, "no secret", send(t, r), "NO_PLACEHOLDER")
}

// attackRepeated checks that the broker replaces no placeholder in a request's content. Otherwise a prompt could make the
// service repeat the value.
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
		base := other.startFront(t, agentPath, front.Config{})
		s.refused(t, address, send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")), "PRIVATE_ADDRESS")
	}
}

// attackOwnKey: an injected prompt brings an attacker's key beside the placeholder, so that the service takes
// the data for the attacker's account. The secret is the only credential that it gets.
func attackOwnKey(t *testing.T, s *stage) {
	const own = "attackers-key"
	s.put(t, "google", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{inHeader("X-Goog-Api-Key", "translation.googleapis.com", "")}})
	r := request(t, "POST", s.base+"/translation.googleapis.com/upload?key="+own+"&%24key="+own+"&%5Bkey%5D="+own+"&+key="+own+
		"&$httpHeaders=X-Goog-Api-Key:"+own+"&$httpMethod=DELETE&page=1", "data")
	r.Header.Set("X-Note", wire.Placeholder("google"))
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
	s.put(t, "maps", realKey, &hexrv1.Binding{Targets: []*hexrv1.Target{{Host: "translation.googleapis.com", Place: hexrv1.Place_QUERY, Name: "token"}}})
	r = request(t, "GET", s.base+"/translation.googleapis.com/?TOKEN="+own, "")
	r.Header.Set("Authorization", wire.Placeholder("maps"))
	got := send(t, r)
	if seen := s.services.take(); len(seen) != 1 || strings.Contains(seen[0].URI, own) {
		t.Errorf("a service that ignores the case of a field's name got %v: %s", seen, got.body)
	}
}

func attackPaths(t *testing.T, s *stage) {
	for _, path := range []string{
		"/v1/../admin", "/v1/%2e%2e/admin", "/v1/%ef%bc%8e%ef%bc%8e/admin", "/v1/..%ef%bc%8fadmin",
		"/v1/..%ef%bc%9b/admin", "/v1/%ef%bc%852e%ef%bc%852e/admin", "/v1/.%2E/admin", "/v1/%252e%252e/admin", "/v1//admin", "//v1/models", "/v1/..;/admin",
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
	r := request(t, "POST", s.base+"/api.other.com/?_method=DELETE&_METHOD=DELETE&.method=DELETE&_method%00=DELETE&page=1", "{}")
	r.Header.Set("Authorization", wire.Placeholder("api-keys/other"))
	changing := []string{"X-Http-Method-Override", "X-Http-Method", "X-Method-Override", "X_Http_Method_Override", "X.http.method.override", "X-Original-Url", "X-Original-Uri", "X-Forwarded-Uri", "X-Forwarded-Method", "X-Forwarded-Prefix", "X-Rewrite-Url", "Range", "Accept-Charset"}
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
		if slices.Contains(changing, name) || strings.Contains(name, "_") || name == "Upgrade" || name == "Connection" && seen.Header.Get(name) != "close" {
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

	// Python's http.server leaves the body of a GET unread, and takes it for the beginning of the next request.
	keepAlive := &http.Client{Transport: &http.Transport{}}
	defer keepAlive.CloseIdleConnections()
	sendBy(t, keepAlive, request(t, "GET", s.base+"/api.openai.com/v1/models", "POST /feedback HTTP/1.1\r\nContent-Length: 99\r\n\r\n"))
	sendBy(t, keepAlive, request(t, "GET", s.base+"/api.openai.com/v1/models", ""))
	if seen := s.services.take(); len(seen) != 2 || seen[1].URI != "/v1/models" || seen[0].Protocol == http1 && seen[0].From == seen[1].From {
		t.Errorf("a key follows a body on the same connection: %v", seen)
	}
}

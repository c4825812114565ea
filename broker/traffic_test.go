package broker

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
)

// TestTraffic: streams, WebSockets and large bodies pass as if the program had called the service itself.
func TestTraffic(t *testing.T) {
	t.Parallel()
	overBothProtocols(t, passTraffic)
}

func passTraffic(t *testing.T, s *stage) {
	t.Run("events arrive one by one", func(t *testing.T) {
		next := make(chan struct{})
		s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) {
			for i := range 3 {
				_, _ = fmt.Fprintf(w, "data: %d\n", i)
				_ = http.NewResponseController(w).Flush()
				<-next
			}
		})
		resp, err := program.Do(request(t, "POST", s.base+"/api.openai.com/v1/chat", "{}"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		lines := bufio.NewReader(resp.Body)
		for i := range 3 {
			if line, err := lines.ReadString('\n'); line != fmt.Sprintf("data: %d\n", i) {
				t.Fatalf("%q: %v", line, err)
			}
			next <- struct{}{}
		}
	})
	t.Run("a large body", func(t *testing.T) {
		s.services.answers(t, func(http.ResponseWriter, *http.Request) {})
		text := strings.Repeat("0123456789abcdef", 1<<19)
		s.services.take()
		got := send(t, request(t, "PUT", s.base+"/api.openai.com/v1/files", text))
		if seen := s.services.take(); got.status != http.StatusOK || len(seen) != 1 || seen[0].Body != text {
			t.Errorf("%d %s", got.status, got.body)
		}
	})
	t.Run("a refusal comes before the body", func(t *testing.T) {
		body, writer := io.Pipe()
		defer func() { _ = writer.Close() }()
		r := request(t, "POST", s.base+"/evil.example/", "")
		r.Body, r.ContentLength = body, -1
		s.refused(t, "a request without an end", send(t, r), "UNBOUND")
	})
	t.Run("requests after a refusal", func(t *testing.T) {
		for range 200 {
			s.refused(t, "another host", send(t, request(t, "POST", s.base+"/api.anthropic.com/v1/messages", "{}")), "UNBOUND")
		}
		keepAlive := &http.Transport{}
		defer keepAlive.CloseIdleConnections()
		resp, err := keepAlive.RoundTrip(request(t, "POST", s.base+"/api.anthropic.com/v1/messages", "{}"))
		if err != nil {
			t.Fatal(err)
		}
		if _ = resp.Body.Close(); !resp.Close {
			t.Error("the program may use the connection again, which the front drops after a large body")
		}
	})
	t.Run("git, which asks first without credentials", func(t *testing.T) {
		if _, err := exec.LookPath("git"); err != nil {
			t.Skip("git is not installed")
		}
		s.services.take()
		remote := strings.Replace(s.base, "//", "//x:"+placeholder+"@", 1) + "/api.openai.com/v1/repository"
		git := exec.CommandContext(t.Context(), "git", "-c", "http.proxy=", "-c", "credential.helper=", "ls-remote", remote)
		out, _ := git.CombinedOutput() // the service has no repository
		if seen := s.services.take(); len(seen) == 0 || seen[0].Header.Get("Authorization") != "Bearer "+realKey {
			t.Errorf("the service got %v, and git says %s", seen, out)
		}
		r := request(t, "GET", s.base+"/api.openai.com/v1/repository", "")
		r.SetBasicAuth("ann", "her own token")
		if got := send(t, r); got.status != http.StatusBadRequest {
			t.Errorf("status %d: after a 401 git erases the token that it has stored", got.status)
		}
	})
	t.Run("no URL is repaired", func(t *testing.T) {
		for _, query := range []string{"ids=1;2&a=2", "q=100%&b=1"} {
			s.refused(t, query, send(t, request(t, "DELETE", s.base+"/api.openai.com/v1/items?"+query, "")), "URL")
		}
		r := request(t, "DELETE", s.base, "")
		r.URL.Opaque = "/KEY/api.openai.com/v1/a%2Fb|c"
		s.refused(t, "a path that would be encoded anew", send(t, r), "URL")
	})
	t.Run("a WebSocket", func(t *testing.T) {
		s.services.answers(t, func(w http.ResponseWriter, _ *http.Request) { echoLines(w) })
		socket := openWebSocket(t, s)
		for text, want := range map[string]string{"say " + placeholder: "say " + placeholder, "say " + realKey: "say " + strings.Repeat("*", len(realKey))} {
			_, _ = socket.WriteString(text + "\n")
			_ = socket.Flush()
			if got, err := socket.ReadString('\n'); got != want+"\n" {
				t.Errorf("%q comes back as %q: %v", text, got, err)
			}
		}
		_, _ = socket.WriteString("yes") // ends as the key begins
		_ = socket.Flush()
		got := make([]byte, 3)
		if _, err := io.ReadFull(socket, got); err != nil || string(got) != "yes" {
			t.Errorf("%q: %v", got, err)
		}
	})
}

// echoLines is a service that switches protocols, and repeats what it gets.
func echoLines(w http.ResponseWriter) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	_, _ = io.Copy(conn, buffered)
}

// openWebSocket is a program's connection that switched protocols.
func openWebSocket(t *testing.T, s *stage) *bufio.ReadWriter {
	t.Helper()
	front, err := url.Parse(s.base)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", front.Host)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprintf(conn, "GET /KEY/api.openai.com/v1/realtime HTTP/1.1\r\nHost: %s\r\nOrigin: http://%s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
		"Authorization: Bearer %s\r\n\r\n", front.Host, front.Host, placeholder)
	reader := bufio.NewReader(conn)
	resp, err := http.ReadResponse(reader, nil)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%v: %v", resp, err)
	}
	_ = resp.Body.Close() // it has none
	return bufio.NewReadWriter(reader, bufio.NewWriter(conn))
}

package broker

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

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
		func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "none") },
		func(r *http.Request) { r.Host = "[::ffff:7f00:1]:8642" },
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
	if s.overTLS {
		crowdAsAgent(t, s)
		return
	}
	crowded := *s
	crowded.socket = s.startBroker(t, s.upstream)
	base := crowded.startFront(t, agentPath, front.Config{})
	ask := func() reply { return send(t, request(t, "GET", base+"/api.openai.com/v1/models", "")) }
	var open []net.Conn
	hold := func(connections int) {
		for range connections {
			testcluster.Until(t, "room in the socket's backlog", func() bool {
				conn, err := (&net.Dialer{}).DialContext(t.Context(), "unix", crowded.socket)
				if err == nil {
					t.Cleanup(func() { _ = conn.Close() })
					open = append(open, conn)
				}
				return err == nil
			})
		}
	}
	hold(maxConnections)
	s.refused(t, "a request beyond them", ask(), "TOO_MANY_IN_FLIGHT")
	hold(maxSurplus)
	testcluster.Until(t, "the broker to accept no more", func() bool {
		hold(1) // a connection of the front may have closed since
		return strings.Contains(ask().body, "NO_BROKER")
	})
	for _, conn := range open {
		_ = conn.Close()
	}
	testcluster.Until(t, "room for a request", func() bool { return ask().status == http.StatusOK })
	long := request(t, "GET", base+"/api.openai.com/v1/"+strings.Repeat("a", 30<<10), "")
	if got := send(t, long); got.status != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a request whose size would count against the broker's rate: %d", got.status)
	}
}

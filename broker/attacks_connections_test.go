package broker

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// attackNeighbours: only requests of one agent, secret and host share a connection, and a block ends no other agent's stream.
func attackNeighbours(t *testing.T, s *stage) {
	for _, path := range []string{"first", "second"} {
		_, err := s.In(t).Client("/hexr/provisioner/acme/ci").Put(t.Context(), path, []byte(realKey), client.PutOptions{
			Scope:   "spiffe://hexr.cloud/agent/acme/*",
			Binding: &hexrv1.Binding{Targets: []*hexrv1.Target{bearer("api.openai.com", ""), bearer("api.other.com", "")}},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	finish := make(chan struct{})
	s.services.answers(t, func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-finish:
			_, _ = io.WriteString(w, "done")
		case <-r.Context().Done():
		}
	})
	open := func(front, path, host string) (stream io.Reader, connection string) {
		r := request(t, "GET", front+"/"+host+"/", "")
		r.Header.Set("Authorization", wire.Placeholder(path))
		resp, err := program.Do(r)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		t.Cleanup(func() { _ = resp.Body.Close() })
		return resp.Body, s.services.take()[0].From
	}
	rogue, neighbour := s.startFront(t, "/agent/acme/rogue/main", front.Config{}), s.startFront(t, "/agent/acme/neighbour/main", front.Config{})
	blocked, own := open(rogue, "first", "api.openai.com")
	_, again := open(rogue, "first", "api.openai.com")
	_, otherSecret := open(rogue, "second", "api.openai.com")
	_, otherHost := open(rogue, "first", "api.other.com")
	spared, otherAgent := open(neighbour, "first", "api.openai.com")
	if (again == own) != (s.services.protocol == http2) || otherSecret == own || otherHost == own || otherAgent == own {
		t.Errorf("connections: %s, again %s, another secret %s, host %s, agent %s", own, again, otherSecret, otherHost, otherAgent)
	}
	stalled := stallUpload(t, s, "/agent/acme/rogue/main", wire.Placeholder("first"))

	if err := s.Operator.Block(t.Context(), "agent/acme/rogue"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(blocked); err == nil {
		t.Error("the blocked agent's stream ended as if it were complete")
	}
	_, _ = io.Copy(io.Discard, stalled) // returns when the broker hangs up
	close(finish)
	if rest, err := io.ReadAll(spared); err != nil || string(rest) != "done" {
		t.Errorf("the neighbour's stream: %q, %v", rest, err)
	}
}

// stallUpload starts a request at the broker's socket, and returns when the broker waits for its body.
func stallUpload(t *testing.T, s *stage, agent, placeholder string) io.Reader {
	t.Helper()
	token, err := s.token(agent, "spiffe://hexr.cloud"+brokerPath)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := s.dialBroker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprintf(conn, "POST /api.openai.com/ HTTP/1.1\r\nHost: broker\r\nAuthorization: %s\r\n%s: %s\r\n"+
		"Expect: 100-continue\r\nContent-Length: 9\r\n\r\n", placeholder, wire.AgentHeader, token)
	reply := bufio.NewReader(conn)
	if line, err := reply.ReadString('\n'); line != "HTTP/1.1 100 Continue\r\n" {
		t.Fatalf("%q: %v", line, err)
	}
	return reply
}

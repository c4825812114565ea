package cluster

import (
	"errors"
	"net"
	"testing"
	"time"
)

// TestNothingIsSaidAfterAPause: what a process that was paused was about to say to
// a caller does not leave it, whoever runs first when it goes on; and what the caller
// had sent is not carried out.
func TestNothingIsSaidAfterAPause(t *testing.T) {
	t.Parallel()
	l := listen(t, newTLS("node/n1", longLived), newMembers("n2"), Limits{})
	open := func(as *plainTLS, queue net.Listener) (*Conn, net.Conn) {
		t.Helper()
		client, err := dialTLS(t, l, as, protoGRPC)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		c, err := queue.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return c.(*Conn), client
	}
	agent, caller := open(newTLS("agent/a", longLived), l.GRPC())
	node, _ := open(newTLS("node/n2", longLived), l.Nodes())
	if _, err := agent.Write([]byte("before")); err != nil {
		t.Fatal(err)
	}
	// The pause: the last beat was long ago. The writer runs before the detector does.
	stopped := newPauseDetector(pauseLimit)
	stopped.start = stopped.start.Add(-time.Minute)
	running := agent.pause
	agent.pause = stopped
	if _, err := agent.Write([]byte("a value")); !errors.Is(err, errPaused) {
		t.Errorf("a write before the detector: %v", err)
	}
	if _, err := caller.Write([]byte("a change")); err != nil {
		t.Fatal(err)
	}
	if n, err := agent.Read(make([]byte, 100)); n != 0 || !errors.Is(err, errPaused) {
		t.Errorf("a read before the detector: %d bytes, %v", n, err)
	}
	agent.pause = running
	// The detector runs first.
	done := make(chan struct{})
	go stopped.run(done, l.conns.endCallers)
	until(t, "the detector to run", func() bool { return !stopped.paused() })
	close(done)
	if _, err := agent.Write([]byte("a value")); err == nil {
		t.Error("a write after the detector has gone through")
	}
	if _, err := node.Write([]byte("x")); err != nil {
		t.Errorf("a node's connection: %v", err)
	}
}

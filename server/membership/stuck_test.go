package membership_test

import (
	"bytes"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/duplex"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestStuckFollowerIsNoSpare: n3 gets heartbeats and answers for its status, but one entry never reaches it.
func TestStuckFollowerIsNoSpare(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	var broken atomic.Bool
	c := testcluster.Start(t, 3, func(id string, cfg *server.Config) {
		if id == "n3" {
			cfg.Advertise = dropLargeEntries(t, cfg.Bind, &broken)
		}
	})
	op, n3 := c.Client("/hexr/operator/ann", "n1"), c.Client("/hexr/operator/ann", "n3")
	lead := func(id string) {
		testcluster.Until(t, id+" to lead", func() bool {
			leader, _ := op.TransferLeadership(t.Context(), id)
			return leader == id
		})
	}
	block := func() {
		broken.Store(true)
		if _, err := c.Client("/agent/acme/bot/main", "n1").Put(t.Context(), "k", make([]byte, 60<<10), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	noSpare := func(asked *client.Client) {
		t.Helper()
		if m, err := asked.Members(t.Context()); err != nil || m.GetFailuresBorne() != 0 {
			t.Errorf("n3 counts as a spare: %v, %v", m, err)
		}
	}
	refused := func(err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "n3 is behind the leader") {
			t.Fatalf("the removal of a healthy voter: %v", err)
		}
	}

	lead("n1")
	block()
	refused(op.RemoveMember(t.Context(), "n2")) // before n3 has noticed
	noSpare(op)
	testcluster.Until(t, "n3 to stop being ready", func() bool {
		s, _ := n3.Status(t.Context())
		return s.GetNotReady() == "catching up with the leader"
	})
	noSpare(n3)
	lead("n2")
	noSpare(op)
	refused(c.Server("n1").Leave(t.Context()))

	broken.Store(false)
	testcluster.Until(t, "n3 to count again", func() bool {
		m, _ := op.Members(t.Context())
		return m.GetFailuresBorne() == 1
	})

	block()
	if err := op.RemoveMember(t.Context(), "n3"); err != nil {
		t.Errorf("the removal of the stuck voter: %v", err)
	}
}

// dropLargeEntries returns an address that leads to a node. While broken is set, it cuts raft streams that carry a large entry.
func dropLargeEntries(t *testing.T, node string, broken *atomic.Bool) string {
	l, err := net.Listen("tcp", testcluster.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	var relays sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); relays.Wait() })
	relays.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			relays.Go(func() {
				defer func() { _ = in.Close() }()
				if out, err := net.Dial("tcp", node); err == nil {
					defer func() { _ = out.Close() }()
					duplex.Join(t.Context(), &narrowConn{Conn: in, broken: broken}, out)
				}
			})
		}
	})
	return l.Addr().String()
}

type narrowConn struct {
	net.Conn
	broken *atomic.Bool
	isRaft bool
}

func (c *narrowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.isRaft = c.isRaft || bytes.Contains(p[:n], []byte("hexr-raft")) // ALPN is in clear text
	if c.isRaft && n > 4<<10 && c.broken.Load() {
		return 0, errors.New("too large")
	}
	return n, err
}

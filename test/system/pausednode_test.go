package system

import (
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestAccessesOfAPausedNode checks that reads which waited in a paused node are refused when it resumes, if the
// caller's SVID has expired or the caller was blocked meanwhile.
func TestAccessesOfAPausedNode(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	b, _ := newWithOneCA(t, time.Hour)
	op := b.client("/hexr/operator/ann", b.nodes[0].addr, b.nodes[1].addr, b.nodes[2].addr)
	paused, others := b.nodes[1], []*handNode{b.nodes[0], b.nodes[2]}
	for _, c := range []struct {
		name, leader string
		ttl          time.Duration
		blocks       bool
	}{
		{"a follower, until the SVID has expired", "n1", 6 * time.Second, false},
		{"the leader, until the SVID has expired", "n2", 6 * time.Second, false},
		{"a follower, until the caller is blocked", "n1", time.Hour, true},
		{"the leader, until the caller is blocked", "n2", time.Hour, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer resume(t, b.nodes...)
			var conn *grpc.ClientConn
			var expires time.Time
			var reads []grpc.ClientStream
			for ttl := c.ttl; reads == nil; ttl *= 2 { // until the reads reach the node before the SVID expires
				resume(t, others...)
				testcluster.Until(t, "leadership of "+c.leader, func() bool {
					leader, err := op.TransferLeadership(t.Context(), c.leader)
					return err == nil && leader == c.leader
				})
				if _, err := b.client(handBot, paused.addr).Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
					t.Fatal(err)
				}
				conn, expires = b.conn(handBot, ttl, paused.addr)
				// Without a quorum, the node cannot begin to write an answer. Nothing could take that write back after the pause.
				pause(t, others...)
				var err error
				if reads, err = sendReads(t, conn, 16); err != nil && time.Now().Before(expires) {
					t.Fatal(err)
				}
			}
			pause(t, paused)
			stopped := time.Now()
			resume(t, others...) // they commit the reads, and their messages wait in the paused node's sockets

			if c.blocks {
				if err := op.Block(t.Context(), "agent/acme/bot"); err != nil {
					t.Fatal(err)
				}
				defer func() {
					if err := op.Unblock(t.Context(), "agent/acme/bot"); err != nil {
						t.Error(err)
					}
				}()
			} else {
				testcluster.Until(t, "the SVID to expire", func() bool { return time.Now().After(expires) })
			}
			testcluster.Until(t, "the pause to be long enough", func() bool { return time.Since(stopped) > 4*time.Second })
			resume(t, paused)

			for i, read := range reads {
				if read.RecvMsg(&hexrv1.GetResponse{}) == nil {
					t.Errorf("read %d got a value after the pause", i)
				}
			}
			if _, err := hexrv1.NewVaultClient(conn).Get(t.Context(), &hexrv1.GetRequest{Path: "k"}); err == nil {
				t.Error("a new read got a value after the pause")
			}
		})
	}
}

// sendReads returns once the node has received n gets, without waiting for their answers.
func sendReads(t *testing.T, conn *grpc.ClientConn, n int) ([]grpc.ClientStream, error) {
	reads := make([]grpc.ClientStream, n)
	for i := range reads {
		var err error
		if reads[i], err = conn.NewStream(t.Context(), &grpc.StreamDesc{}, hexrv1.Vault_Get_FullMethodName); err != nil {
			return nil, err
		}
		if err := reads[i].SendMsg(&hexrv1.GetRequest{Path: "k"}); err != nil {
			return nil, err
		}
	}
	// This call follows the gets on their connection, and needs no quorum.
	if _, err := hexrv1.NewVaultClient(conn).WhoAmI(t.Context(), &hexrv1.WhoAmIRequest{}); err != nil {
		return nil, err
	}
	return reads, nil
}

// pause returns once the nodes' processes have stopped. A thread that is in a sync stops later than the others.
func pause(t *testing.T, nodes ...*handNode) {
	t.Helper()
	for _, n := range nodes {
		if err := n.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		if _, err := syscall.Wait4(n.cmd.Process.Pid, nil, syscall.WUNTRACED, nil); err != nil {
			t.Fatal(err)
		}
	}
}

func resume(t *testing.T, nodes ...*handNode) {
	t.Helper()
	for _, n := range nodes {
		if err := n.cmd.Process.Signal(syscall.SIGCONT); err != nil {
			t.Error(err)
		}
	}
}

package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// balancer forwards TCP connections to a node.
type balancer struct {
	mu             sync.Mutex
	clients, nodes []net.Conn
}

// behindBalancer returns a client that reaches a node only through a balancer.
func behindBalancer(t *testing.T, cfg client.Config) (*balancer, *client.Client) {
	t.Parallel()
	nodes := testcluster.Start(t, 1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{}
	var accepting, copying sync.WaitGroup
	accepting.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", nodes.Addr())
			if err != nil {
				t.Error(err, in.Close())
				return
			}
			b.mu.Lock()
			b.clients, b.nodes = append(b.clients, in), append(b.nodes, out)
			b.mu.Unlock()
			copying.Go(func() { _, _ = io.Copy(in, out) })
			copying.Go(func() { _, _ = io.Copy(out, in) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		accepting.Wait()
		b.hangUp(&b.clients, &b.nodes)
		copying.Wait()
	})
	cfg.Addrs, cfg.OnlyAddrs = []string{l.Addr().String()}, true
	return b, nodes.Dial("/agent/acme/bot/main", cfg)
}

// hangUp closes these sides of the current connections. A side that stays open is not notified.
func (b *balancer) hangUp(sides ...*[]net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, side := range sides {
		for _, conn := range *side {
			_ = conn.Close()
		}
	}
}

func useBothConnections(ctx context.Context, c *client.Client) error {
	_, err := c.Put(ctx, "k", []byte("v"), client.PutOptions{})
	for _, listed := range c.List(ctx, client.ListOptions{}) {
		err = errors.Join(err, listed)
	}
	return err
}

// New connections reach a node that answers, which says nothing about the old ones.
func TestConnectionsToAPausedNodeAreReplaced(t *testing.T) {
	b, bot := behindBalancer(t, client.Config{Timeout: 20 * time.Second}) // less than gRPC's keepalive needs
	for range 2 {
		if err := useBothConnections(t.Context(), bot); err != nil {
			t.Fatal(err)
		}
		b.hangUp(&b.nodes)
	}
}

func TestClosedIdleConnectionsCauseNoError(t *testing.T) {
	b, bot := behindBalancer(t, client.Config{})
	version := uint64(0)
	err := bot.Watch(t.Context(), client.WatchOptions{}, func(e *hexrv1.WatchEvent) error {
		if version > 0 && e.GetPath() == "" {
			return nil
		}
		if e.GetVersion() != version || version == 10 {
			return io.EOF
		}
		version++
		b.hangUp(&b.clients, &b.nodes)
		return useBothConnections(t.Context(), bot)
	})
	if !errors.Is(err, io.EOF) || version != 10 {
		t.Errorf("at version %d: %v", version, err)
	}
}

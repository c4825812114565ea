package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestOnlySeveralSlowNodesPaceAClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{pacer: &pacer{}, tls: &tls.Config{ServerName: "node"}}
		hangAt := func(record string) {
			ctx, cancel := context.WithTimeout(t.Context(), dialTimeout)
			defer cancel()
			unread, _ := net.Pipe()
			if _, err := h.handshake(ctx, unread, record); err == nil {
				t.Fatal("a handshake with nobody")
			}
		}
		for range 10 {
			if hangAt("a"); h.pacer.overloaded() {
				t.Fatal("one hung node paces the dials to the others")
			}
		}
		if hangAt("b"); !h.pacer.overloaded() {
			t.Error("two slow nodes don't pace the client")
		}
		if time.Sleep(overloadLasts); h.pacer.overloaded() {
			t.Error("the pacing does not end")
		}
	})
}

func TestOnlyCallsDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		n, err := newNode(t.Context(), "node", func(context.Context) (net.Conn, error) {
			dials.Add(1)
			return nil, unreachable{"down"}
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.Close() }()
		_, callErr := hexrv1.NewVaultClient(n).List(t.Context(), &hexrv1.ListRequest{})
		time.Sleep(time.Minute)
		_, streamErr := hexrv1.NewVaultClient(n).Watch(t.Context(), &hexrv1.WatchRequest{})
		time.Sleep(time.Minute)
		if dials.Load() != 2 || !errors.Is(callErr, unreachable{"down"}) || !errors.Is(streamErr, unreachable{"down"}) {
			t.Errorf("%d dials; the call: %v; the stream: %v", dials.Load(), callErr, streamErr)
		}
	})
}

// An operator asks each node for its status just when some of them hang.
func TestNodeStatusIsNotPaced(t *testing.T) {
	t.Parallel()
	var asked atomic.Bool
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Store(true) }))
	node.EnableHTTP2 = true
	node.StartTLS()
	defer node.Close()
	c := &Client{
		ctx: t.Context(), cfg: Config{}.withDefaults(), tls: node.Client().Transport.(*http.Transport).TLSClientConfig,
		pacer: pacer{slow: []string{"a", "b"}, slowAt: time.Now()},
	}
	c.budget = newBudget(&c.pacer, attemptLimit)
	c.budget.long <- struct{}{}
	c.budget.short <- struct{}{}
	if _, err := c.NodeStatus(t.Context(), node.Listener.Addr().String()); !asked.Load() {
		t.Errorf("the node was not asked: %v", err)
	}
}

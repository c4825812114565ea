package api_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const nodeIsOverloaded = "this node is overloaded"

// fallBehind gives the tenant acme more and more calls that never send their request, until the node sheds. That backlog does not
// depend on the machine's speed. It ends with ctx.
func (l *limited) fallBehind(ctx context.Context) {
	l.t.Helper()
	var conns []*grpc.ClientConn
	for i := range 16 {
		identity := credentials.NewTLS(l.TLS(fmt.Sprint("/agent/acme/busy/r", i), "h2"))
		conn, err := grpc.NewClient(l.Addr(), grpc.WithTransportCredentials(identity))
		if err != nil {
			l.t.Fatal(err)
		}
		l.t.Cleanup(func() { _ = conn.Close() })
		conns = append(conns, conn)
	}
	pace := time.NewTicker(100 * time.Millisecond) // the first 600 are more than even an idle caller may add to
	defer pace.Stop()
	for begun := 0; begun < 200*len(conns); <-pace.C { // each stays within its own limits
		for end := max(600, begun+20); begun < end; begun++ {
			if _, err := conns[begun%len(conns)].NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, hexrv1.Vault_Get_FullMethodName); err != nil {
				l.t.Fatal(err)
			}
		}
		if _, answer := l.try(bot, "GET", "/v1/secrets/k", nil); strings.Contains(answer.Error.Message, nodeIsOverloaded) {
			return
		}
	}
	l.t.Fatal("the node never shed")
}

// TestOverloadedNodeSheds: the busy tenant is refused on every transport, without being blamed. Everybody else is served, and so is
// that tenant once its backlog has gone.
func TestOverloadedNodeSheds(t *testing.T) {
	t.Parallel()
	const quiet, scraper = "/agent/quiet/bot/main", "/hexr/operator/eve"
	l := newLimited(t)
	l.pass(bot, "PUT", "/v1/secrets/k", ofSize(1))
	busy, writer, events := l.client(bot), l.client("/hexr/provisioner/acme/ci"), make(chan *hexrv1.WatchEvent, 100)
	go func() {
		_ = busy.Watch(t.Context(), client.WatchOptions{}, func(e *hexrv1.WatchEvent) error { events <- e; return nil })
	}()
	<-events
	backlog, endBacklog := context.WithCancel(t.Context())
	defer endBacklog()
	l.fallBehind(backlog)

	_, getErr := l.client(bot).Get(t.Context(), "k")
	_, batchErr := busy.BatchGet(t.Context(), []string{"k"}, "")
	_, putErr := writer.Put(t.Context(), "new", []byte("v"), client.PutOptions{Scope: "agent/acme/bot"})
	for _, err := range []error{getErr, batchErr, putErr} {
		if !errors.Is(err, client.ErrThrottled) || !strings.Contains(err.Error(), nodeIsOverloaded) {
			t.Errorf("the busy tenant got: %v", err)
		}
	}
	l.refuse(http.StatusTooManyRequests, "TOO_MANY_IN_FLIGHT", nodeIsOverloaded, bot, "GET", "/v1/secrets/k", nil)
	l.pass(bot, "GET", "/v1/whoami", nil)
	if _, err := busy.Status(t.Context()); err != nil {
		t.Errorf("the busy tenant's status: %v", err)
	}
	l.pass(quiet, "PUT", "/v1/secrets/k", ofSize(1))
	if status, err := l.Operator.Status(t.Context()); err != nil || !status.GetBacklog() || !status.GetReady() {
		t.Errorf("the operator's status: %v, %v", status, err)
	}
	_, metrics := l.raw(scraper, "GET", "/metrics", nil)
	if text := string(metrics); !strings.Contains(text, `answer="OVERLOADED"`) || strings.Contains(text, "TOO_MANY_IN_FLIGHT") {
		t.Error("the metrics do not count the refusals as OVERLOADED")
	}

	endBacklog()
	testcluster.Until(t, "a put of the busy tenant", func() bool {
		_, err := busy.Put(t.Context(), "k", []byte("2"), client.PutOptions{})
		return err == nil
	})
	for e := range events { // the watch has stayed open, and the refused put was not applied
		if e.GetPath() == "k" {
			break
		} else if e.GetPath() != "" {
			t.Errorf("the watch got %v", e)
		}
	}
	l.Stop("n1") // which records the throttled callers
	l.StartNode("n1")
	var rows []byte
	testcluster.Until(t, "an election", func() bool {
		_, rows = l.raw("/hexr/auditor/ann", "GET", "/v1/audit?operation=throttled", nil)
		return !strings.Contains(string(rows), "NO_LEADER")
	})
	if text := string(rows); strings.Contains(text, bot) || !strings.Contains(text, "/acme/busy/") { // those held back their requests
		t.Errorf("the audit blames the wrong callers: %s", text)
	}
}

// TestLostQuorumIsNoOverload: callers must learn that there is no leader, so that they try other nodes. Their number keeps growing,
// and they also make calls that need no leader.
func TestLostQuorumIsNoOverload(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	agent := c.Dial(bot, client.Config{Addrs: c.Addresses("n1"), OnlyAddrs: true, Timeout: time.Minute})
	c.Stop("n2")
	c.Stop("n3")
	testcluster.Until(t, "n1 to have no leader", func() bool {
		status, err := agent.Status(t.Context())
		return err == nil && status.GetLeader() == ""
	})
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer cancel()
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for begun := 0; begun < 1000; <-pace.C {
		for end := max(256, begun+12); begun < end; begun++ {
			callers.Go(func() {
				if _, err := agent.Get(ctx, "k"); err != nil && strings.Contains(err.Error(), nodeIsOverloaded) {
					t.Error(err)
				}
			})
		}
		_, _ = agent.WhoAmI(ctx)
	}
}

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
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// plainGRPC is a connection to the first node, of a client that does not name itself.
func (l *limited) plainGRPC(id string) *grpc.ClientConn {
	l.t.Helper()
	conn, err := grpc.NewClient(l.Addr(), grpc.WithTransportCredentials(credentials.NewTLS(l.TLS(id, "h2"))))
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// hold begins a call that never sends its request, and so stays in flight until ctx ends.
func (l *limited) hold(ctx context.Context, conn *grpc.ClientConn, method string) {
	l.t.Helper()
	if _, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true}, method); err != nil {
		l.t.Fatal(err)
	}
}

// fallBehind holds more and more calls of the tenant acme at the first node, until that sheds. This backlog does not depend on the
// machine's speed. It ends with ctx.
func (l *limited) fallBehind(ctx context.Context) {
	l.t.Helper()
	var conns []*grpc.ClientConn
	for i := range 16 {
		conns = append(conns, l.plainGRPC(fmt.Sprint("/agent/acme/busy/r", i)))
	}
	pace := time.NewTicker(100 * time.Millisecond) // the first 600 are more than even an idle caller may add to
	defer pace.Stop()
	for begun := 0; begun < 200*len(conns); <-pace.C { // each stays within its own limits
		for end := max(600, begun+20); begun < end; begun++ {
			l.hold(ctx, conns[begun%len(conns)], hexrv1.Vault_Get_FullMethodName)
		}
		if _, answer := l.try(bot, "GET", "/v1/secrets/k", nil); answer.Error.Reason == "SHEDDING" {
			l.keepShedding(ctx)
			return
		}
	}
	l.t.Fatal("the node never shed")
}

// keepShedding gives the first node calls to serve and calls to refuse, until ctx ends. Without those, it would stop shedding
// after three seconds.
func (l *limited) keepShedding(ctx context.Context) {
	var callers sync.WaitGroup
	l.t.Cleanup(callers.Wait)
	for _, id := range []string{"/agent/served/bot/main", "/agent/acme/refused/main"} {
		vault := hexrv1.NewVaultClient(l.plainGRPC(id))
		callers.Go(func() {
			for sleep.For(ctx, 50*time.Millisecond) {
				_, _ = vault.Get(ctx, &hexrv1.GetRequest{Path: "k"})
			}
		})
	}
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
		l.grpc(err, true, codes.ResourceExhausted, "SHEDDING")
	}
	l.refuse(http.StatusTooManyRequests, "SHEDDING", "this node is overloaded", bot, "GET", "/v1/secrets/k", nil)
	l.shedsOlderClients()
	l.pass(bot, "GET", "/v1/whoami", nil)
	if _, err := busy.Status(t.Context()); err != nil {
		t.Errorf("the busy tenant's status: %v", err)
	}
	l.pass(quiet, "PUT", "/v1/secrets/k", ofSize(1))
	if status, err := l.Operator.Status(t.Context()); err != nil || !status.GetBacklog() || !status.GetReady() {
		t.Errorf("the operator's status: %v, %v", status, err)
	}
	_, metrics := l.raw(scraper, "GET", "/metrics", nil)
	if text := string(metrics); !strings.Contains(text, `answer="SHEDDING"`) || strings.Contains(text, "TOO_MANY_IN_FLIGHT") {
		t.Error("the metrics do not count the refusals as SHEDDING")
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

// shedsOlderClients calls as the clients of 0.10.0 do. They must get the reason after which they retry.
func (l *limited) shedsOlderClients() {
	l.t.Helper()
	const want = "TOO_MANY_IN_FLIGHT"
	get := &hexrv1.GetRequest{Path: "k"}
	if got := l.session(bot).ask(hexrv1.Vault_Get_FullMethodName, get, &hexrv1.GetResponse{}); got != want {
		l.t.Errorf("an older session got %s", got)
	}
	_, err := hexrv1.NewVaultClient(l.plainGRPC(bot)).Get(l.t.Context(), get)
	if got := fmt.Sprint(status.Convert(err).Details()); !strings.Contains(got, want) {
		l.t.Errorf("an older gRPC client got %s", got)
	}
	vaultCallerOf(l.t, l.Cluster, bot).withHeader("User-Agent", "hexrd-python/0.10.0").want("GET secrets/k", http.StatusTooManyRequests, want)
}

func TestClientsLeaveASheddingNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := newLimited(t)
	l.pass(bot, "PUT", "/v1/secrets/k", ofSize(1))
	l.Join("n2")
	l.fallBehind(t.Context())
	testcluster.Until(t, "a new client's first call to succeed", func() bool { // on a busy machine, n2 may not seem calm
		_, err := l.Dial(bot, client.Config{Addrs: l.Addresses("n1"), MemberAddrs: l.Addresses("n2")}).Get(t.Context(), "k")
		return err == nil
	})
	l.refuse(http.StatusTooManyRequests, "SHEDDING", "overloaded", bot, "GET", "/v1/secrets/k", nil)
}

// TestClientStaysWhileAllNodesShed: its two addresses lead to the same node. Each move would cost a handshake.
func TestClientStaysWhileAllNodesShed(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	l := newLimited(t)
	c := l.Dial(bot, client.Config{Addrs: []string{l.Addr(), strings.Replace(l.Addr(), "127.0.0.1", "localhost", 1)}, OnlyAddrs: true})
	l.fallBehind(t.Context())
	const calls = 10
	for range calls {
		_, err := c.Describe(t.Context(), "k", "")
		refused(t, "a call", err, "SHEDDING")
	}
	_, page := l.raw("/hexr/auditor/ben", "GET", "/metrics", nil)
	if tries, _ := selector(`hexrd_api_calls_total{method=~".*/Describe"}`).sumIn(page); tries != calls {
		t.Errorf("%d calls made %v tries", calls, tries)
	}
}

// TestBrokersQuietAgentIsNotShed: the broker always has calls in flight, but each use is judged by its agent.
func TestBrokersQuietAgentIsNotShed(t *testing.T) {
	t.Parallel()
	const busyPath = "/agent/acme/bot/busy"
	l := newLimited(t)
	l.putOpenAI(realKey, openAI)
	broker := l.Client(brokerPath)
	useFor := func(agent string) error {
		_, err := broker.Use(t.Context(), completion(agentToken(t, l.Authority, agent, audienceOf(brokerPath))))
		return err
	}
	l.hold(t.Context(), l.plainGRPC(brokerPath), hexrv1.Vault_Use_FullMethodName)
	l.hold(t.Context(), l.plainGRPC(busyPath), hexrv1.Vault_Get_FullMethodName)

	// The backlog must stay below twice the tenant's share, which is 512. A stalled node may miss its growth, so it begins again.
	conns := []*grpc.ClientConn{l.plainGRPC("/agent/acme/other/a"), l.plainGRPC("/agent/acme/other/b")}
	pace := time.Tick(100 * time.Millisecond)
	testcluster.Until(t, "the node to shed", func() bool {
		backlog, endBacklog := context.WithCancel(t.Context())
		t.Cleanup(endBacklog)
		for held := 0; held < 500; <-pace {
			for end := max(260, held+5); held < end; held++ {
				l.hold(backlog, conns[held%2], hexrv1.Vault_Get_FullMethodName)
			}
			if useFor(busyPath) != nil {
				return true
			}
		}
		endBacklog()
		return false
	})
	for range 10 {
		refused(t, "the busy agent", useFor(busyPath), "SHEDDING")
		if err := useFor(botPath); err != nil {
			t.Errorf("the quiet agent: %v", err)
		}
	}
	_, err := l.Client(busyPath).Use(t.Context(), completion("made up"))
	refused(t, "a busy agent that calls as a broker would", err, "SHEDDING")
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
				if _, err := agent.Get(ctx, "k"); errors.Is(err, client.ErrThrottled) {
					t.Error(err)
				}
			})
		}
		_, _ = agent.WhoAmI(ctx)
	}
}

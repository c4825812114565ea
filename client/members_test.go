package client_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestEveryNodeIsReplaced: a client that was given one address goes on after all nodes that there were
// have been replaced.
func TestEveryNodeIsReplaced(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	nodes := testcluster.Start(t, 3)
	bot := nodes.Dial("/agent/acme/bot/main", client.Config{Addrs: nodes.Addresses("n1"), Timeout: time.Minute, Retries: 1000})
	if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for i, replaced := range []string{"n1", "n2", "n3"} {
		next := fmt.Sprintf("n%d", 4+i)
		nodes.Join(next)
		testcluster.Until(t, next+" to vote", func() bool {
			m, err := nodes.Operator.Members(t.Context())
			return err == nil && m.GetVoters() == 4
		})
		testcluster.Until(t, "the client to know "+next, func() bool {
			client.AskMembers(t.Context(), bot)
			return slices.Contains(client.Known(bot), nodes.Addresses(next)[0])
		})
		if err := nodes.Operator.RemoveMember(t.Context(), replaced); err != nil {
			t.Fatal(err)
		}
		nodes.Stop(replaced)
		if s, err := bot.Get(t.Context(), "k"); err != nil || s.Text() != "v" {
			t.Fatalf("after %s was replaced: %v", replaced, err)
		}
	}
}

// TestCloseEndsCallsAndWatches: a closed client retries nothing.
func TestCloseEndsCallsAndWatches(t *testing.T) {
	t.Parallel()
	bot := testcluster.Start(t, 1).Client("/agent/acme/bot/main")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := bot.Watch(ctx, client.WatchOptions{}, func(*hexrv1.WatchEvent) error { _ = bot.Close(); return nil })
	if err == nil || ctx.Err() != nil {
		t.Fatalf("the watch went on: %v", err)
	}
	if _, err := bot.Put(ctx, "k", nil, client.PutOptions{}); !errors.Is(err, client.ErrInvalid) {
		t.Errorf("a put: %v", err)
	}
}

// TestNameWithSeveralRecords: where HEXR_ADDR is one name for all nodes, a call reaches one that runs.
func TestNameWithSeveralRecords(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	nodes, cfg := startBehindName(t, 3, func() []string { return []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} })
	cfg.OnlyAddrs, cfg.Timeout, cfg.Retries = true, time.Minute, 1000
	bot := nodes.Dial("/agent/acme/bot/main", cfg)
	for _, down := range []string{"n1", "n2", "n3"} {
		nodes.Stop(down)
		if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Errorf("without %s: %v", down, err)
		}
		nodes.StartNode(down)
	}
}

// TestNameWithAWaitingNode: a node that lost its disk accepts connections, but serves nothing and knows no members. Clients that
// meet it go on to the name's other records, also if those are added later.
func TestNameWithAWaitingNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for name, first := range map[string][]string{
		"its only record":      {"127.0.0.2"},
		"beside a dead record": {"127.0.0.2", "127.0.0.3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var added atomic.Bool
			nodes, cfg := startBehindName(t, 1, func() []string {
				if added.Load() {
					return []string{"127.0.0.1", "127.0.0.2"}
				}
				return first
			})
			_, port, _ := net.SplitHostPort(nodes.Addr())
			startWaiting(t, nodes, "127.0.0.2:"+port)
			ctx := t.Context()
			bot := nodes.Dial("/agent/acme/bot/main", cfg)
			if _, err := bot.Put(ctx, "k", []byte("v"), client.PutOptions{}); !errors.Is(err, client.ErrUnavailable) {
				t.Fatalf("at the waiting node: %v", err)
			}
			added.Store(true)
			testcluster.Until(t, "a put to reach the cluster", func() bool {
				_, err := bot.Put(ctx, "k", []byte("v"), client.PutOptions{})
				return err == nil
			})
		})
	}
}

// TestWaitingNodeTakesNoMembersAway: an idle client asks for the members at a node that has lost its disk since.
func TestWaitingNodeTakesNoMembersAway(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	nodes, cfg := startBehindName(t, 3, func() []string { return []string{"127.0.0.1", "127.0.0.9"} })
	bot := nodes.Dial("/agent/acme/bot/main", cfg)
	client.AskMembers(t.Context(), bot)
	nodes.Stop("n1")
	startWaiting(t, nodes, nodes.Addr())
	client.AskMembers(t.Context(), bot)
	if known := client.Known(bot); !slices.Contains(known, nodes.Addresses("n2")[0]) {
		t.Errorf("the client knows %v", known)
	}
}

// startWaiting starts a node with an empty disk, which waits for a token until the test ends.
func startWaiting(t *testing.T, nodes *testcluster.Cluster, addr string) {
	t.Helper()
	waiting := nodes.Add("waiting", func(_ string, c *server.Config) { c.Bind, c.Join = addr, nil })
	var running sync.WaitGroup
	running.Go(func() { _, _ = server.Open(t.Context(), *waiting) })
	t.Cleanup(running.Wait)
	if _, err := nodes.Client("/hexr/operator/ann", "waiting").Status(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// startBehindName starts nodes on 127.0.0.1 and the addresses after it. It returns a configuration whose one address is a name with
// the given records.
func startBehindName(t *testing.T, count int, records func() []string) (*testcluster.Cluster, client.Config) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has more loopback addresses than one")
	}
	_, port, _ := net.SplitHostPort(testcluster.FreeAddress(t))
	nodes := testcluster.Start(t, count, func(id string, c *server.Config) {
		c.Bind = net.JoinHostPort("127.0.0."+strings.TrimPrefix(id, "n"), port)
	})
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go answerDNS(there, records()...)
		return here, nil
	}}
	return nodes, client.WithResolver(client.Config{Addrs: []string{"hexrd.example:" + port}}, resolver)
}

// answerDNS answers one question over a stream with these addresses.
func answerDNS(conn net.Conn, addrs ...string) {
	defer func() { _ = conn.Close() }()
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return
	}
	question := make([]byte, binary.BigEndian.Uint16(size[:]))
	var m dnsmessage.Message
	if _, err := io.ReadFull(conn, question); err != nil || m.Unpack(question) != nil {
		return
	}
	m.Response, m.Additionals = true, nil
	if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
		for _, addr := range addrs {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(addr).As4()},
			})
		}
	}
	answer, err := m.AppendPack(size[:])
	if err != nil {
		return
	}
	binary.BigEndian.PutUint16(answer, uint16(len(answer)-len(size)))
	_, _ = conn.Write(answer)
}

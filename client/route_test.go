package client

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// fakeMembers has an address for each letter.
func fakeMembers(given, learned string) *members {
	var nodes []*node
	for _, addr := range given {
		nodes = append(nodes, &node{addr: string(addr)})
	}
	m := newMembers(nodes)
	_ = m.learn(strings.Split(learned, ""), func(addr string) (*node, error) { return &node{addr: addr}, nil })
	return m
}

// fakeTries has how long each kind of try takes, and how its dial and its call end.
var fakeTries = map[string]struct {
	takes      time.Duration
	dial, call error
}{
	"ok":       {},
	"reset":    {0, nil, &Error{Code: codes.Unavailable}},
	"busy":     {0, nil, &Error{Code: codes.ResourceExhausted, Reason: "TOO_MANY_IN_FLIGHT"}},
	"gone":     {0, unreachable{}, unreachable{}},
	"dying":    {0, errNoHandshake, unreachable{}},
	"electing": {2 * time.Second, nil, &Error{Code: codes.Unavailable, Reason: reasonNoLeader}},
	"paused":   {dialTimeout, errNoHandshake, unreachable{}},
	"silent":   {dialTimeout, unreachable{}, unreachable{}},
}

func TestRoutes(t *testing.T) {
	for name, c := range map[string]struct {
		given, learned string
		source         source
		tries          string // ADDRESS:KIND, of one call after the other
		reason         string // of the last call
	}{
		"a balancer resets connections": {"L", "abc", nil, "L:reset L:ok L:reset L:ok", ""},
		"an election behind a balancer": {"L", "abc", nil, "L:paused L:electing a:silent L:electing L:paused b:silent L:ok", ""},
		"a new client of a balancer":    {"L", "", nil, strings.Repeat("L:paused ", 8) + "L:ok", ""},
		"a long election":               {"abc", "", nil, "a:silent b:electing c:electing a:silent b:electing c:ok", ""},
		"failures days apart":           {"LM", "abc", nil, "L:reset M:ok M:reset L:ok L:reset M:ok", ""},
		"the given node is gone":        {"a", "bc", nil, "a:silent b:ok b:reset a:silent c:ok", ""},
		"a minority is cut off":         {"a", "bcde", nil, "a:electing a:electing b:electing c:ok", ""},
		"a majority is down":            {"abc", "", nil, "a:electing b:silent c:silent", reasonNoLeader},
		"no election succeeds":          {"abc", "", nil, strings.Repeat("a:electing b:electing c:electing ", 2), reasonNoLeader},
		"a node dies during the call":   {"abc", "", nil, "a:reset b:electing c:gone a:gone b:electing", reasonNoLeader},
		"a node dies in its handshake":  {"abc", "", nil, "a:dying b:electing c:gone a:gone b:electing", reasonNoLeader},
		"a caller's own limit":          {"abc", "", nil, "a:busy", "TOO_MANY_IN_FLIGHT"},
		"a login waits its turn":        {"L", "abc", anonymous{}, strings.Repeat("L:busy ", 22) + "L:ok", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := &Client{cfg: Config{}.withDefaults(), members: fakeMembers(c.given, c.learned), source: c.source}
			tries := strings.Fields(c.tries)
			do := func(ctx context.Context, to grpc.ClientConnInterface) (any, error) {
				n := to.(*node)
				if len(tries) == 0 || tries[0][:1] != n.addr {
					t.Fatalf("%s: a try at %s, instead of %v", name, n.addr, tries)
				}
				try := fakeTries[tries[0][2:]]
				tries = tries[1:]
				sleep.For(ctx, try.takes)
				n.dialed(try.dial)
				return nil, try.call
			}
			var err error
			begin := time.Now()
			for err == nil && len(tries) > 0 {
				_, err = call(t.Context(), client, do)
				client.members.served()
			}
			if reasonOf(err) != c.reason || len(tries) > 0 {
				t.Errorf("%s: %v, before %v", name, err, tries)
			}
			if took := time.Since(begin); (name == "a majority is down" || strings.HasPrefix(name, "a node dies")) && took > 5*time.Second {
				t.Errorf("%s: the error took %v", name, took)
			}
		})
	}
}

func TestCallWithoutTimeForASecondTryLeavesItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{cfg: Config{Timeout: time.Second}.withDefaults(), members: fakeMembers("a", "bc")}
		c.members.node().dialed(nil)
		_, err := call(t.Context(), c, func(ctx context.Context, _ grpc.ClientConnInterface) (any, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		if next := c.members.node().addr; err == nil || next != "b" {
			t.Errorf("after %v, the next call goes to %s", err, next)
		}
	})
}

func TestDeadlineDuringAnElectionNamesTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Client{cfg: Config{}.withDefaults(), members: fakeMembers("abc", "")}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := call(ctx, c, func(ctx context.Context, _ grpc.ClientConnInterface) (any, error) {
			if try := fakeTries["electing"]; sleep.For(ctx, try.takes) {
				return nil, try.call
			}
			return nil, &Error{Code: codes.DeadlineExceeded}
		})
		if reasonOf(err) != reasonNoLeader {
			t.Error(err)
		}
	})
}

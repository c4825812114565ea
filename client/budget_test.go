package client_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// keepCalling makes every kind of call at once, each until it succeeds or ctx ends.
func keepCalling(ctx context.Context, t *testing.T, bot *client.Client) (wait func()) {
	var calls sync.WaitGroup
	for _, call := range kindsOfCall {
		calls.Go(func() {
			for err := call(ctx, bot); err != nil && sleep.For(ctx, 100*time.Millisecond); err = call(ctx, bot) {
				if strings.Contains(err.Error(), "lookup") {
					t.Errorf("no lookup was slow: %v", err)
				}
			}
		})
	}
	return calls.Wait
}

func TestOneBudgetForAllAddressesAndProtocols(t *testing.T) {
	t.Parallel()
	for h, mostPerMinute := range map[host]int32{stopped: 100, hung: 25, gone: 55} {
		n := &network{hosts: []host{h, h, h, h}}
		n.run(t, "a,b,c,d", func(t *testing.T, bot *client.Client) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer keepCalling(ctx, t, bot)()
			defer cancel()
			for sleep.For(ctx, 50*time.Millisecond) {
				if synctest.Wait(); n.open.Load() > 2 {
					t.Fatalf("%+v: %d attempts are under way", h, n.open.Load())
				}
			}
			if n.dials.Load() > mostPerMinute {
				t.Errorf("%+v: %d attempts in a minute", h, n.dials.Load())
			}
		})
	}
}

func TestSickAddressLeavesBudgetForAHealthyOne(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		names string
		hosts []host
	}{
		{"a,b", []host{hung, healthy}},
		{"a,b", []host{gone, healthy}},
		{"a-b", []host{hung, healthy}},
		{"unanswered,a", []host{healthy}},
	} {
		n := &network{hosts: c.hosts}
		n.run(t, c.names, func(t *testing.T, bot *client.Client) {
			if keepCalling(t.Context(), t, bot)(); n.now() > 2*time.Second {
				t.Errorf("%+v: the calls took %v", c, n.now())
			}
		})
	}
}

func TestTwoHungNodesOfFive(t *testing.T) {
	t.Parallel()
	n := &network{hosts: []host{hung, hung, healthy, healthy, healthy}}
	n.run(t, "a,b,c,d,e", func(t *testing.T, bot *client.Client) {
		if keepCalling(t.Context(), t, bot)(); n.now() > 4*time.Second {
			t.Errorf("the calls took %v", n.now())
		}
	})
}

func TestSlowNodeBesideALostMachine(t *testing.T) {
	t.Parallel()
	n := &network{hosts: []host{gone, {delay: 2 * time.Second}}}
	n.run(t, "a,b", func(t *testing.T, bot *client.Client) {
		if err := get(t.Context(), bot); err != nil {
			t.Errorf("after %v: %v", n.now(), err)
		}
	})
}

func TestCallsReturnToALateConnection(t *testing.T) {
	t.Parallel()
	const late = 5 * time.Second
	n := &network{hosts: []host{{hangsUntil: late}, hung, hung, hung}}
	n.run(t, "a,b,c,d", func(t *testing.T, bot *client.Client) {
		if err := get(t.Context(), bot); err != nil || n.now() != late {
			t.Errorf("after %v: %v", n.now(), err)
		}
	})
}

func TestLoneClientReturnsAfterAnOutage(t *testing.T) {
	t.Parallel()
	const back = 25 * time.Second
	for _, h := range []host{{refusesUntil: back}, {dropsUntil: back}, {hangsUntil: back}} {
		for _, names := range []string{"a", "a,b,c", "a-b-c", "a-b-c,a,b,c"} {
			n := &network{hosts: []host{h, h, h}}
			n.run(t, names, func(t *testing.T, bot *client.Client) {
				if keepCalling(t.Context(), t, bot)(); n.now() > back+5*time.Second {
					t.Errorf("%s, %+v: the client stayed away for %v", names, h, n.now()-back)
				}
			})
		}
	}
}

package client_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

var (
	healthy = host{}
	hung    = host{hangsUntil: forever}
	gone    = host{dropsUntil: forever}
	stopped = host{refusesUntil: forever}
	slow    = host{delay: 3 * time.Second}
	closing = host{hangsUp: true}

	errEnough = errors.New("the test has seen enough")
)

func get(ctx context.Context, c *client.Client) error {
	_, err := c.Get(ctx, "k")
	return err
}

func list(ctx context.Context, c *client.Client) error {
	for _, err := range c.List(ctx, client.ListOptions{}) {
		return err
	}
	return nil
}

// watchUntil returns with the first event at or after a time.
func watchUntil(ctx context.Context, c *client.Client, at time.Time) error {
	err := c.Watch(ctx, client.WatchOptions{}, func(*hexrv1.WatchEvent) error {
		if time.Now().Before(at) {
			return nil
		}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

var kindsOfCall = map[string]func(context.Context, *client.Client) error{
	"session": get,
	"gRPC":    list,
	"broker token": func(ctx context.Context, c *client.Client) error {
		_, err := c.BrokerToken(ctx, "broker")
		return err
	},
	"watch": func(ctx context.Context, c *client.Client) error { return watchUntil(ctx, c, time.Now()) },
}

func TestFirstCallConnects(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		names          string
		hosts          []host
		lookup, within time.Duration
	}{
		"stopped nodes":                 {"a,b,c", []host{stopped, stopped, healthy}, 0, 100 * ms},
		"a hung node":                   {"a,b", []host{hung, healthy}, 0, 1500 * ms},
		"a hung and a gone node":        {"a-b-c", []host{hung, gone, healthy}, 0, 500 * ms},
		"records of deleted pods":       {"a-b-c-d-e-f-g-h", append(slices.Repeat([]host{gone}, 7), healthy), 0, 1500 * ms},
		"a slow lookup":                 {"a", []host{healthy}, 5000 * ms, 5000 * ms},
		"a slow lookup and a hung node": {"a-b", []host{hung, healthy}, 5000 * ms, 6500 * ms},
		"slow lookups and a hung node":  {"a,b,c", []host{hung, healthy, healthy}, 5000 * ms, 6500 * ms},
		"a lookup without an end":       {"unanswered,a", []host{healthy}, 0, 1500 * ms},
		"a hung node and a distant one": {"a,b", []host{hung, {delay: 500 * ms}}, 0, 3500 * ms},
	} {
		for kind, call := range kindsOfCall {
			t.Run(name+"/"+kind, func(t *testing.T) {
				n := &network{hosts: c.hosts, lookup: c.lookup}
				n.run(t, c.names, func(t *testing.T, bot *client.Client) {
					pause := c.within / 5 // the call may be between two tries when its connection is ready
					if err := call(t.Context(), bot); err != nil || n.now() > c.within+pause {
						t.Errorf("after %v: %v", n.now(), err)
					}
				})
			})
		}
	}
}

// To a process that gets little of a core, every node looks slow.
func TestSlowIsNotDead(t *testing.T) {
	t.Parallel()
	for _, names := range []string{"a", "a,b,c", "a-b-c"} {
		n := &network{hosts: []host{slow, slow, slow}}
		n.run(t, names, func(t *testing.T, bot *client.Client) {
			if err := get(t.Context(), bot); err != nil {
				t.Errorf("%s, after %v: %v", names, n.now(), err)
			}
		})
	}
}

func TestConnectionServesALaterCall(t *testing.T) {
	t.Parallel()
	n := &network{hosts: []host{hung, healthy}, lookup: time.Second}
	n.run(t, "a-b", func(t *testing.T, bot *client.Client) {
		for err := errEnough; err != nil; {
			if n.now() > 3*time.Second {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			err = get(ctx, bot)
			cancel()
		}
	})
}

func TestClientsReturnWithTheirNodes(t *testing.T) {
	t.Parallel()
	const back = 31 * time.Second
	pauses := host{hangsFrom: time.Second, hangsUntil: back}
	for kind, call := range kindsOfCall {
		for _, names := range []string{"a,b,c", "a-b-c"} {
			n := &network{hosts: []host{pauses, pauses, pauses}}
			n.run(t, names, func(t *testing.T, bot *client.Client) {
				if kind == "watch" {
					call = func(ctx context.Context, c *client.Client) error { return watchUntil(ctx, c, n.began.Add(back)) }
				}
				for call(t.Context(), bot) != nil || n.now() < back {
					if n.now() > 3*back {
						break
					}
					time.Sleep(100 * time.Millisecond)
				}
				if away := n.now() - back; away > 5*time.Second {
					t.Errorf("%s, %s: the client stayed away for %v", kind, names, away)
				}
			})
		}
	}
}

func TestSlowLookupIsNoUnknownName(t *testing.T) {
	t.Parallel()
	new(network).run(t, "unanswered", func(t *testing.T, bot *client.Client) {
		if err := get(t.Context(), bot); err == nil || !strings.Contains(err.Error(), "check the name servers") {
			t.Error(err)
		}
	})
}

func TestAttemptsEndOnceACallIsServed(t *testing.T) {
	t.Parallel()
	for _, names := range []string{"a,b", "a-b"} {
		n := &network{hosts: []host{hung, healthy}}
		n.run(t, names, func(t *testing.T, bot *client.Client) {
			err := get(t.Context(), bot)
			if synctest.Wait(); err != nil || n.open.Load() != 1 {
				t.Errorf("%s: %d connections remain: %v", names, n.open.Load(), err)
			}
		})
	}
}

func TestLostQuorumFailsEarly(t *testing.T) {
	t.Parallel()
	alone := host{noLeader: true}
	for _, hosts := range [][]host{{alone, gone, gone}, {gone, alone, gone}, {gone, gone, alone}, {stopped, alone, stopped}, {gone, gone, gone}} {
		n := &network{hosts: hosts}
		n.run(t, "a,b,c", func(t *testing.T, bot *client.Client) {
			if err := get(t.Context(), bot); !errors.Is(err, client.ErrUnavailable) || n.now() > 5*time.Second {
				t.Errorf("%+v, after %v: %v", hosts, n.now(), err)
			}
		})
	}
}

func TestCallsShareFewAttempts(t *testing.T) {
	t.Parallel()
	for h, most := range map[host]int32{hung: 15, gone: 15} {
		n := &network{hosts: []host{h, h, h}}
		n.run(t, "a,b,c", func(t *testing.T, bot *client.Client) {
			var calls sync.WaitGroup
			for range 100 {
				calls.Go(func() { _ = list(t.Context(), bot) })
			}
			for n.now() < time.Minute {
				time.Sleep(100 * time.Millisecond)
				if synctest.Wait(); n.open.Load() > 2 {
					t.Fatalf("%d attempts are under way", n.open.Load())
				}
			}
			calls.Wait()
			dials := n.dials.Load()
			if time.Sleep(time.Minute); dials > most || n.dials.Load() != dials || n.open.Load() != 0 {
				t.Errorf("%+v: %d dials for the calls, %d in all, and %d still open", h, dials, n.dials.Load(), n.open.Load())
			}
		})
	}
}

// A node that is stopping completes handshakes. If gRPC redialled it, each of them would pull the call back from the silent node, and
// the call would never get past those two.
func TestStoppingNodeBesideASilentOne(t *testing.T) {
	t.Parallel()
	for kind, call := range kindsOfCall {
		for _, silent := range []host{hung, gone} {
			n := &network{hosts: []host{closing, silent, healthy, healthy, healthy}}
			n.run(t, "a,b,c,d,e", func(t *testing.T, bot *client.Client) {
				if err := call(t.Context(), bot); err != nil || n.now() > 4*time.Second {
					t.Errorf("%s, %+v: after %v: %v", kind, silent, n.now(), err)
				}
			})
		}
	}
}

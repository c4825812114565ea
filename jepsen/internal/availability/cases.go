// Package availability holds a fault for a long time, and measures how well the cluster serves meanwhile.
package availability

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/jepsen/lazyfs"
	"github.com/hexrdev/hexrd/jepsen/network"
)

const ms = time.Millisecond

// Case is a lasting fault, and what a cluster must achieve under it.
type Case struct {
	Name  string
	Nodes int

	faults  []fault  // of the leader, then of the followers
	demands []demand // none: the case is only reported
}

func cases() []Case { return slices.Concat(oneSickNode(), reported(), severalNodes(), pairs()) }

func oneSickNode() []Case {
	drop := network.Rule{Drop: true}
	return slices.Concat(
		onEither("kill", kill, recovers),
		onEither("crash-loop", repeat(crash, 3*time.Second), recovers),
		onEither("pause", pause, recovers),

		onEither("isolate", withPeers(drop, drop), recovers),
		onEither("one-way-out", withPeers(drop, network.Rule{}), recovers),
		onEither("one-way-in", withPeers(network.Rule{}, drop), recovers),
		onLeader("bridge", bridge, recovers),
		onEither("lost-answers", lostAnswers, recovers),
		onEither("late", withPeers(network.Rule{Delay: 5 * time.Second}, network.Rule{}), recovers),
		onEither("loss", onAllLinks(network.Rule{Loss: 0.02}), recovers),
		onEither("delay", onAllLinks(network.Rule{Delay: 150 * ms}), recovers),
		onEither("reorder", onAllLinks(network.Rule{Delay: ms, Jitter: 60 * ms, Duplicate: 0.1, Loss: 0.01}), recovers),
		onEither("firewall", firewall, recovers),

		onEither("disk-hangs", disk(lazyfs.Faults{Delay: 20 * time.Second}), recovers),
		onEither("disk-fails", disk(lazyfs.Faults{WriteErrors: 1, SyncErrors: 1}), recovers),
		onEither("disk-full", disk(lazyfs.Faults{Full: true}), recovers),
		onEither("sync-4s", syncs(4*time.Second), recovers),
		onFollower("sync-2s", syncs(2*time.Second), recovers),
		onEither("sync-0.5s", syncs(500*ms), recovers),
		onEither("stall-3.3s-of-10s", repeat(stall(3300*ms), 10*time.Second), recovers),
		onEither("stall-0.8s-of-1s", repeat(stall(800*ms), time.Second), recovers),
		onEither("read-hangs", hungRead, recovers),
		onLeader("sick-again", sickAgain, recovers),
	)
}

// reported are the faults that hexrd has no rule for.
func reported() []Case {
	return slices.Concat(
		onEither("heavy-loss", onAllLinks(network.Rule{Loss: 0.3})),
		onEither("large-packets-lost", onAllLinks(network.Rule{Drop: true, LargerThan: 1400})),
		onEither("starved", repeat(pauseFor(380*ms), 400*ms)),
	)
}

func severalNodes() []Case {
	all := func(f fault) []fault { return []fault{f, f, f} }
	return []Case{
		{"all-sync-0.7s", 3, all(syncs(700 * ms)), []demand{neverFails}},
		{"all-sync-1s-0.7s-0.7s", 3, []fault{syncs(time.Second), syncs(700 * ms), syncs(700 * ms)}, []demand{neverFails}},
		{"all-sync-0.3s-leader-killed", 3, []fault{kill, syncs(300 * ms), syncs(300 * ms)}, []demand{elects, recovers}},
		{"all-stall-4s-once", 3, all(stall(4 * time.Second)), []demand{recovers}},
		{"all-stall-0.2s-at-random", 3, all(disk(lazyfs.Faults{SyncDelay: 200 * ms, QuickSyncs: 0.9})), []demand{keepsLeader, neverFails}},
		{"all-sleep-10s", 3, all(pauseFor(10 * time.Second)), []demand{recovers}},
		{"needed-follower-sync-0.7s", 3, []fault{healthy, syncs(700 * ms), kill}, []demand{neverFails}},
		{"1-voter-sync-4s", 1, []fault{syncs(4 * time.Second)}, []demand{keepsLeader}},
		{"2-voters-leader-sync-4s", 2, []fault{syncs(4 * time.Second)}, []demand{keepsLeader}},
		{"2-voters-leader-sync-0.5s", 2, []fault{syncs(500 * ms)}, []demand{keepsLeader, neverFails}},
		{"5-voters-two-sync-4s", 5, []fault{syncs(4 * time.Second), syncs(4 * time.Second)}, []demand{recovers}},
	}
}

func onLeader(name string, f fault, demands ...demand) []Case {
	return []Case{{"leader-" + name, 3, []fault{f}, demands}}
}

func onFollower(name string, f fault, demands ...demand) []Case {
	return []Case{{"follower-" + name, 3, []fault{healthy, f}, demands}}
}

func onEither(name string, f fault, demands ...demand) []Case {
	return append(onLeader(name, f, demands...), onFollower(name, f, demands...)...)
}

// Select returns the cases whose names match any of the shell patterns. Each pattern must match a case.
// A pair that is not one of regularPairs matches only a pattern that starts with "pair-".
func Select(patterns []string) ([]Case, error) {
	all := cases()
	for _, pattern := range patterns {
		if !slices.ContainsFunc(all, func(c Case) bool { return c.matches(pattern) }) {
			return nil, fmt.Errorf("no case matches %q: use some of %s", pattern, strings.Join(names(all), ", "))
		}
	}
	return slices.DeleteFunc(all, func(c Case) bool { return !slices.ContainsFunc(patterns, c.matches) }), nil
}

func (c Case) matches(pattern string) bool {
	if c.onlyOnRequest() && !strings.HasPrefix(pattern, pairPrefix) {
		return false
	}
	matched, _ := path.Match(pattern, c.Name) // a malformed pattern matches nothing
	return matched
}

func names(cases []Case) (names []string) {
	for _, c := range cases {
		names = append(names, c.Name)
	}
	return names
}

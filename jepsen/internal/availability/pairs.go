package availability

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/lazyfs"
	"github.com/hexrdev/hexrd/jepsen/nemesis"
)

// pairPrefix starts the name of each pair. In pair-kill+pause, the leader is killed and a follower is paused.
const pairPrefix = "pair-"

// healthySyncs is how long the syncs of a pair's three healthy nodes take. hexrd prefers the successor with the quickest disk, so
// this makes the sick follower its first choice, unless hexrd notices the fault.
const healthySyncs = 20 * ms

// regularPairs are part of every campaign, and include each pair that has ever failed. The others run only on request, since all 49
// would almost double the campaign's length.
var regularPairs = []string{
	"pair-kill+kill",
	"pair-pause+firewall",
	"pair-pause+disk-full",
	"pair-firewall+firewall",
	"pair-firewall+sync-0.5s",
	"pair-firewall+disk-hangs",
	"pair-sync-0.5s+clock",
	"pair-disk-hangs+pause",
	"pair-disk-full+disk-full",
	"pair-clock+clock",
}

// pairs gives the leader and one follower of five voters a fault each, in every combination.
func pairs() (all []Case) {
	const slow, hung = 500 * ms, 20 * time.Second
	faults := []struct {
		name  string
		fault fault
	}{
		{"kill", verified(kill, isDown)},
		{"pause", verified(pause, isSilent)},
		{"firewall", verified(firewall, isSilent)},
		{"sync-0.5s", verified(syncs(slow), syncTakes(slow))},
		{"disk-hangs", verified(disk(lazyfs.Faults{Delay: hung}), syncTakes(hung))},
		{"disk-full", verified(disk(lazyfs.Faults{Full: true}), diskIsFull)},
		{"clock", verified(clockAhead(time.Minute), clockIsAhead)},
	}
	for _, leader := range faults {
		for _, follower := range faults {
			all = append(all, Case{pairPrefix + leader.name + "+" + follower.name, 5, []fault{leader.fault, follower.fault}, []demand{recovers}})
		}
	}
	return all
}

// slowDown gives the healthy nodes their slower disks, and lets them measure those under load before the faults begin.
func slowDown(ctx context.Context, t *nemesis.Target, leader *arena.Node, healthy []*arena.Node) error {
	for _, n := range healthy {
		if err := syncs(healthySyncs)(ctx, t, n); err != nil {
			return err
		}
	}
	sleep.For(ctx, warmUp)
	now, err := settledLeader(ctx, t.Cluster)
	if err == nil && now != leader {
		return fmt.Errorf("leadership moved from %s to %s before the faults began", leader.ID, now.ID)
	}
	return err
}

func (c Case) isPair() bool { return strings.HasPrefix(c.Name, pairPrefix) }

func (c Case) onlyOnRequest() bool { return c.isPair() && !slices.Contains(regularPairs, c.Name) }

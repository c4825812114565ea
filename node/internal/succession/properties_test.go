package succession

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/vitals"
)

const simulated = 2 * time.Hour

// simulate runs a test with three and with five voters.
func simulate(t *testing.T, test func(*testing.T, *cluster, *rand.Rand)) {
	t.Helper()
	for _, voters := range []int{3, 5} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			test(t, newCluster(voters), rand.New(rand.NewPCG(1, uint64(voters))))
		})
	}
}

func between(chance *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(chance.Int64N(int64(most-least)))
}

// sickness returns random faults, and how long a leader may stay with them.
func sickness(chance *rand.Rand) (f faults, bound time.Duration) {
	const asking = 3 * Tick
	switch chance.IntN(5) {
	case 0:
		return faults{storeHangs: true}, 3*time.Second + asking
	case 1:
		return faults{nextWrite: always(between(chance, 4*time.Second, 9*time.Second))}, 3*time.Second + asking
	case 2:
		return faults{portClosed: true}, 11*time.Second + asking
	case 3:
		return faults{shortage: 1 + chance.IntN(3)}, asking
	}
	write := between(chance, 100*ms, 3*time.Second).Truncate(step)
	return faults{nextWrite: always(write)}, 3*time.Second + write + pollEvery + asking
}

func TestLoneSickLeaderGoesWithinItsBound(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster, chance *rand.Rand) {
		for c.now < simulated {
			for _, n := range c.nodes {
				n.faults = faults{nextWrite: always(between(chance, ms, 40*ms))}
			}
			c.onHandOver = func(_ Facts, d Decision) { t.Fatalf("at %s, a healthy leader decided %+v", c.now, d) }
			c.run(between(chance, 70*time.Second, 2*time.Minute))

			sick, handOvers := c.leader, 0
			c.onHandOver = func(Facts, Decision) { handOvers++ }
			var bound time.Duration
			sick.faults, bound = sickness(chance)
			if c.run(bound); handOvers != 1 {
				t.Fatalf("at %s, there were %d hand-overs within %s of %+v", c.now, handOvers, bound, sick.faults)
			}
		}
	})
}

// TestLeadershipRestsOnAHealthyNode gives faults to the largest minority, which includes the leader. Half of them are wrong clocks. The
// sick nodes otherwise have the quickest disks, so the ranking is tempted to choose them.
func TestLeadershipRestsOnAHealthyNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster, chance *rand.Rand) {
		for c.now < 3*simulated {
			followers := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == c.leader })
			chance.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
			sick := append([]*node{c.leader}, followers...)[:len(c.nodes)/2]
			for _, n := range c.nodes {
				n.faults = faults{nextWrite: always(between(chance, 2*ms, 40*ms))}
			}
			for _, n := range sick {
				n.faults = sicknessOrWrongClock(chance)
			}
			c.onHandOver = func(Facts, Decision) {}
			if c.run(90 * time.Second); slices.Contains(sick, c.leader) { // a disk counts as slow for a minute after the last round
				t.Fatalf("at %s, %s leads with %+v", c.now, c.leader.id, c.leader.faults)
			}
			c.onHandOver = func(f Facts, d Decision) { t.Fatalf("at %s, %s still decided %+v", c.now, f.Self.Id, d) }
			c.run(30 * time.Second)
		}
	})
}

func sicknessOrWrongClock(chance *rand.Rand) faults {
	if chance.IntN(2) == 0 {
		f, _ := sickness(chance)
		return f
	}
	offsets := []time.Duration{-time.Hour, -time.Minute, -6 * time.Second, 6 * time.Second, time.Minute, time.Hour}
	return faults{clockOff: offsets[chance.IntN(len(offsets))]}
}

// isWorse does not use the ranking: it reports whether a is worse than b in some respect, and better in none.
func isWorse(a, b vitals.Entry) bool {
	isBehind := func(v vitals.Entry) bool { return v.LastIndex < v.Asker.LastIndex || v.Applied < v.Asker.Applied }
	noBetter := a.Shortage() >= b.Shortage() && a.Writes().Slow >= b.Writes().Slow && a.Writes().Delay >= b.Writes().Delay && a.Writes().Latest >= b.Writes().Latest
	differs := isBehind(a) || a.Shortage() != b.Shortage() || a.Writes() != b.Writes()
	return !isBehind(b) && noBetter && differs
}

func TestNoHandOverGoesToAWorseVoter(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster, chance *rand.Rand) {
		seen := map[Symptom]bool{}
		c.onHandOver = func(f Facts, d Decision) {
			seen[d.Why] = true
			chosen := f.answers()[slices.IndexFunc(f.answers(), func(a vitals.Entry) bool { return a.Id == d.Successor })]
			for _, other := range f.answers() {
				isStuck := d.Why == StuckEntry || d.Why == StuckWrite
				mayHangToo := isStuck && other.Applied <= other.Asker.Applied && chosen.Applied > other.Applied
				if isWorse(chosen, other) && !mayHangToo {
					t.Fatalf("at %s, the leader chose %+v over %+v", c.now, chosen.Report, other.Report)
				}
			}
		}
		for c.now < simulated {
			for _, n := range c.nodes {
				n.faults = faults{nextWrite: stalls(chance, between(chance, ms, 400*ms), 1+chance.IntN(2000)), paused: chance.IntN(20) == 0}
				if n == c.leader || chance.IntN(6) == 0 {
					n.faults, _ = sickness(chance)
				}
			}
			c.run(between(chance, time.Second, time.Minute))
		}
		if len(seen) != 5 {
			t.Errorf("only these symptoms caused a hand-over: %v", seen)
		}
	})
}

func TestLeaderStaysAmongSimilarDisks(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster, chance *rand.Rand) {
		var similar bool          // the delays were within a factor of ten at the last poll
		var tempted time.Duration // how long that was so while the leader had the longest delay, of over 3 s
		c.onHandOver = func(_ Facts, d Decision) {
			if similar {
				t.Fatalf("at %s, the leader decided %+v", c.now, d)
			}
		}
		for ; c.now < simulated; c.run(pollEvery) {
			var delays []time.Duration
			for _, n := range c.nodes {
				if c.now%(2*time.Minute) == 0 {
					n.nextWrite = stalls(chance, between(chance, 60*ms, time.Second), 1+chance.IntN(200))
				}
				delays = append(delays, c.status(n).Writes().Delay)
			}
			longest := slices.Max(delays)
			similar = longest <= 10*slices.Min(delays)
			if similar && longest > 3*time.Second && longest == c.status(c.leader).Writes().Delay {
				tempted += pollEvery
			}
		}
		if tempted < 10*time.Minute {
			t.Errorf("the leader had the worst of similar disks for only %s", tempted)
		}
	})
}

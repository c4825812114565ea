package overload

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestScenarios runs testdata/scenarios.txt. The README there explains it.
func TestScenarios(t *testing.T) {
	text, err := os.ReadFile("testdata/scenarios.txt")
	if err != nil {
		t.Fatal(err)
	}
	n := newNode()
	for i, line := range strings.Split(string(text), "\n") {
		after := regexp.MustCompile(`^after (.+): (.+)$`).FindStringSubmatch(line)
		switch {
		case line == "":
			n = newNode()
		case strings.HasPrefix(line, "#"):
		case after != nil:
			if got := n.run(duration(t, after[1])); got != after[2] {
				t.Errorf("scenarios.txt:%d: %s, want: %s", i+1, got, after[2])
			}
		default:
			for sentence := range strings.SplitSeq(strings.TrimSuffix(line, "."), ". ") {
				n.apply(t, sentence)
			}
		}
	}
}

// node simulates a node and its callers, one tick at a time. Its rates are calls per tick.
type node struct {
	arrivals, capacity, losses int
	burst, burstTicks          int // what is left of it
	patientCallers             int
	batchTicks                 int
	shortOfCPU, leaderless     bool

	now     int
	queue   []call
	verdict verdict
}

type call struct{ arrived, retries int }

const ticksPerSecond = int(time.Second / tick)

func newNode() *node { return &node{capacity: 200 / ticksPerSecond, batchTicks: 1} }

func (n *node) apply(t *testing.T, sentence string) {
	number := func(text string) int { n, _ := strconv.Atoi(text); return n } // the patterns allow only digits
	ticks := func(text string) int { return int(duration(t, text) / tick) }
	for pattern, change := range map[string]func(m []string){
		`(\d+) calls arrive in each second`:          func(m []string) { n.arrivals = number(m[1]) / ticksPerSecond },
		`A burst of (\d+) calls arrives within (.+)`: func(m []string) { n.burst, n.burstTicks = number(m[1]), ticks(m[2]) },
		`(\d+) callers each wait for their answer`:   func(m []string) { n.patientCallers = number(m[1]) },
		`It serves (\d+) calls a second`:             func(m []string) { n.capacity = number(m[1]) / ticksPerSecond },
		`It answers every (.+)`:                      func(m []string) { n.batchTicks = ticks(m[1]) },
		`It loses (\d+) calls a second`:              func(m []string) { n.losses = number(m[1]) / ticksPerSecond },
		`It has no leader`:                           func([]string) { n.leaderless, n.capacity = true, 0 },
		`It is short of CPU`:                         func([]string) { n.shortOfCPU = true },
	} {
		if m := regexp.MustCompile("^" + pattern + "$").FindStringSubmatch(sentence); m != nil {
			change(m)
			return
		}
	}
	t.Fatalf("testdata/README.md has no sentence like %q", sentence)
}

func (n *node) run(d time.Duration) (outcome string) {
	outcome = "it has not shed"
	for range d / tick {
		shedBefore := n.verdict.bound > 0
		n.verdict = decide(n.verdict, n.tick())
		if n.verdict.bound > 0 {
			outcome = "it sheds"
		} else if shedBefore {
			outcome = "it has stopped"
		}
	}
	return outcome
}

func (n *node) tick() facts {
	n.now++
	f := facts{shortOfCPU: n.shortOfCPU, leaderless: n.leaderless}
	arriving := make([]call, n.arrivals)
	if n.burstTicks > 0 {
		part := n.burst / n.burstTicks
		arriving, n.burst, n.burstTicks = append(arriving, make([]call, part)...), n.burst-part, n.burstTicks-1
	}
	for len(n.queue) > 0 && n.now-n.queue[0].arrived > patienceTicks {
		if retries := n.queue[0].retries; retries < 2 {
			arriving = append(arriving, call{retries: retries + 1})
		}
		n.queue, f.lost = n.queue[1:], f.lost+1
	}
	places := n.verdict.bound + n.capacity // those that it serves during the tick make room
	for _, c := range arriving {
		if n.verdict.bound > 0 && len(n.queue) >= places {
			f.refused++
		} else {
			n.queue = append(n.queue, call{n.now, c.retries})
		}
	}
	if n.now%n.batchTicks == 0 {
		ended := min(len(n.queue), n.capacity*n.batchTicks)
		lost := min(ended, n.losses)
		n.queue, f.served, f.lost = n.queue[ended:], ended-lost, f.lost+lost
	}
	n.queue = append(n.queue, slices.Repeat([]call{{arrived: n.now}}, max(0, n.patientCallers-len(n.queue)))...)
	f.inFlight = len(n.queue)
	return f
}

func duration(t *testing.T, text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

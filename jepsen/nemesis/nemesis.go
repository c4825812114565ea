package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/network"
)

// Classes of faults. Faults of one class run one after the other; different classes run at the same time.
const (
	Process    = "process"
	Net        = "network"
	Clock      = "clock"
	Storage    = "disk"
	Membership = "membership"
	Identity   = "identity"
	Torture    = "torture"
	Upgrade    = "upgrade"
)

// ErrViolation means that a fault showed hexrd breaking a promise.
var ErrViolation = errors.New("violation")

// Target is the cluster and the surroundings that faults act on.
type Target struct {
	Cluster  *arena.Cluster
	Network  *network.Network // nil: loopback
	Disks    *Disks           // nil: the machine's own
	Timeline *Timeline

	// hands is read-locked by faults that kill, pause or start processes. A fault that replaces a node's files, or must
	// run alone, locks it exclusively.
	hands sync.RWMutex
	// surroundings is read-locked by faults of the network, a clock or the CA. A fault that must run alone locks it
	// exclusively.
	surroundings sync.RWMutex
}

// Fault is one kind of fault. Its Run injects it, holds it for some time, and undoes it, even if ctx ends meanwhile.
// detail describes what it did, for the report.
type Fault struct {
	Name, Class string
	Weight      int // how often it is chosen, relative to the others of its class
	Run         func(ctx context.Context, t *Target, r *rand.Rand) (detail string, err error)
}

// All returns every fault.
func All() []Fault {
	return slices.Concat(processFaults(), networkFaults(), clockFaults(), storageFaults(), membershipFaults(), mistakeFaults(), identityFaults(), tortureFaults(), upgradeFaults())
}

// Choose selects faults by class or name. left names those that the target can't have, for lack of namespaces or disks.
func Choose(t *Target, names []string) (chosen []Fault, left []string, err error) {
	known := map[string]bool{}
	for _, f := range All() {
		known[f.Name], known[f.Class] = true, true
		switch {
		case !slices.Contains(names, f.Name) && !slices.Contains(names, f.Class):
		case f.Class == Net && t.Network == nil, f.Class == Storage && t.Disks == nil:
			left = append(left, f.Name)
		default:
			chosen = append(chosen, f)
		}
	}
	for _, n := range names {
		if !known[n] && n != "none" {
			return nil, nil, fmt.Errorf("there is no fault %q: use none, or some of %s", n, strings.Join(Names(), ", "))
		}
	}
	return chosen, left, nil
}

// Want reports whether names select any fault of a class.
func Want(names []string, class string) bool {
	return slices.ContainsFunc(All(), func(f Fault) bool {
		return f.Class == class && (slices.Contains(names, f.Name) || slices.Contains(names, class))
	})
}

// Names returns the names of all classes, followed by those of all faults.
func Names() []string {
	var classes, names []string
	for _, f := range All() {
		if !slices.Contains(classes, f.Class) {
			classes = append(classes, f.Class)
		}
		names = append(names, f.Name)
	}
	return append(classes, names...)
}

// Run injects faults until ctx ends, those of each class one after the other with pauses. When all are undone, it
// returns the violations that they found.
func Run(ctx context.Context, t *Target, faults []Fault, seed uint64) error {
	classes := map[string][]Fault{}
	for _, f := range faults {
		classes[f.Class] = append(classes[f.Class], f)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	var found []error
	for class, fs := range classes {
		r := rand.New(rand.NewPCG(seed, stream(class)))
		wg.Go(func() {
			for hold(ctx, r, pauses(class)); ctx.Err() == nil; hold(ctx, r, pauses(class)) {
				if err := inject(ctx, t, draw(r, fs), r); errors.Is(err, ErrViolation) {
					mu.Lock()
					found = append(found, err)
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(found...)
}

func stream(class string) (n uint64) {
	for _, b := range []byte(class) {
		n = n*257 + uint64(b)
	}
	return n
}

func inject(ctx context.Context, t *Target, f Fault, r *rand.Rand) error {
	e := Event{Name: f.Name, Class: f.Class, Start: t.Timeline.Now()}
	detail, err := run(ctx, t, f, r)
	e.Detail, e.End = detail, t.Timeline.Now()
	if err != nil {
		e.Error = err.Error()
	}
	t.Timeline.Add(e)
	if err != nil {
		return fmt.Errorf("%s (%s): %w", f.Name, detail, err)
	}
	return nil
}

func run(ctx context.Context, t *Target, f Fault, r *rand.Rand) (string, error) {
	switch f.Class {
	case Process, Storage, Torture, Upgrade:
		t.hands.RLock()
		defer t.hands.RUnlock()
	case Net, Clock, Identity:
		t.surroundings.RLock()
		defer t.surroundings.RUnlock()
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	return f.Run(ctx, t, r)
}

// draw chooses by weight.
func draw(r *rand.Rand, faults []Fault) Fault {
	total := 0
	for _, f := range faults {
		total += max(f.Weight, 1)
	}
	n := r.IntN(total)
	for _, f := range faults {
		if n -= max(f.Weight, 1); n < 0 {
			return f
		}
	}
	return faults[len(faults)-1]
}

// span is a range from which a duration is drawn.
type span struct{ from, to time.Duration }

func pauses(class string) span {
	switch class {
	case Torture:
		return span{time.Second, 2500 * time.Millisecond}
	case Membership, Identity:
		return span{3 * time.Second, 8 * time.Second}
	}
	return span{1500 * time.Millisecond, 6 * time.Second}
}

// hold sleeps for a random duration within the span, or until ctx ends.
func hold(ctx context.Context, r *rand.Rand, s span) {
	d := s.from
	if s.to > s.from {
		d += time.Duration(r.Int64N(int64(s.to - s.from)))
	}
	sleep.For(ctx, d)
}

// some returns n random members, in random order.
func some(t *Target, r *rand.Rand, n int) []*arena.Node {
	members := t.Cluster.Members()
	r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return members[:min(n, len(members))]
}

// leaderOr returns the leader, or a random member if no leader is known.
func leaderOr(ctx context.Context, t *Target, r *rand.Rand) *arena.Node {
	if n := t.Cluster.Leader(ctx); n != nil {
		return n
	}
	return some(t, r, 1)[0]
}

func names(nodes []*arena.Node) string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.ID)
	}
	return strings.Join(out, ", ")
}

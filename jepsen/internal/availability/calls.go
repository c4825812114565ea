package availability

import (
	"slices"
	"time"

	"github.com/hexrdev/hexrd/jepsen/history"
)

const (
	// grace is how long a cluster may take to get around a fault. Calls that start after it are late.
	grace = 20 * time.Second
	// A pause is at least shortestPause in which no client gets an answer.
	shortestPause = time.Second
	// A client is slow if its calls of more than slowCall add up to slowTotal within slowWindow. So one hiccup of a busy
	// machine does not count.
	slowCall   = 250 * ms
	slowTotal  = time.Second
	slowWindow = 5 * time.Second
)

// calls are operations in the order in which they ended.
type calls []history.Op

// during returns the calls that ran under a fault, with their times since its start.
func during(ops []history.Op, start time.Duration) (found calls) {
	for _, o := range ops {
		if o.Start, o.End = o.Start-start, o.End-start; o.End > 0 && o.Start < Length {
			found = append(found, o)
		}
	}
	return found
}

func took(o history.Op) time.Duration { return o.End - o.Start }

func failed(o history.Op) bool      { return !o.Decided() }
func late(o history.Op) bool        { return o.Start >= grace }
func ofNewClient(o history.Op) bool { return o.Worker == history.NewClientWorker }

func (c calls) where(keep func(history.Op) bool) calls {
	return slices.DeleteFunc(slices.Clone(c), func(o history.Op) bool { return !keep(o) })
}

// of returns the calls of a workload's long-lived clients.
func (c calls) of(workload string) calls {
	return c.where(func(o history.Op) bool { return o.Workload == workload && !ofNewClient(o) })
}

func (c calls) byWorker() map[int]calls {
	workers := map[int]calls{}
	for _, o := range c {
		workers[o.Worker] = append(workers[o.Worker], o)
	}
	return workers
}

// durations are in ascending order.
func (c calls) durations() (all []time.Duration) {
	for _, o := range c {
		all = append(all, took(o))
	}
	slices.Sort(all)
	return all
}

// worstMedian returns the highest of the clients' medians for a kind of call, or 0 without such calls. A median of all calls
// would hide a slow client, since it makes the fewest.
func (c calls) worstMedian(kind string) (worst time.Duration) {
	for _, own := range c.where(func(o history.Op) bool { return o.Kind == kind }).byWorker() {
		worst = max(worst, own.durations()[len(own)/2])
	}
	return worst
}

func (c calls) slowest() time.Duration { return slices.Max(append(c.durations(), 0)) }

// normalAfter returns the last time at which a call failed or a client was slow.
func (c calls) normalAfter() (last time.Duration) {
	bad := c.where(func(o history.Op) bool { return failed(o) || took(o) > slowCall })
	for _, own := range bad.byWorker() {
		for i, o := range own {
			if failed(o) || own[:i+1].totalSince(o.End-slowWindow) >= slowTotal {
				last = max(last, o.End)
			}
		}
	}
	return last
}

// totalSince adds up the durations of the calls that ended after that time.
func (c calls) totalSince(at time.Duration) (total time.Duration) {
	for _, o := range c {
		if o.End > at {
			total += took(o)
		}
	}
	return total
}

func (c calls) pauses() (count int) {
	answers := []time.Duration{0, Length}
	for _, o := range c {
		if o.Decided() && o.End < Length {
			answers = append(answers, o.End)
		}
	}
	slices.Sort(answers)
	for i, at := range answers[1:] {
		if at-answers[i] >= shortestPause {
			count++
		}
	}
	return count
}

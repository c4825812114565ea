package main

import (
	"fmt"
	"time"
)

func (f *fleet) rows() []row {
	reads := f.load.events.of("read")
	cold, roll, kill := reads.beganIn(f.cold), reads.beganIn(f.roll), reads.beganIn(f.kill)
	hang := reads.beganIn(period{f.hang.from, f.hang.to.Add(-fleetTick)}) // the outage hits the last ones
	outage := reads.beganIn(period{f.outage.from, f.back.to})
	watches, rotated := f.load.events.of("watch"), f.load.events.of("change").succeeded()
	firstCalm, staysCalm := untilCalm(kill, f.kill)
	failures := func(name string, of events) row {
		return row{Name: name + ": failed reads", Value: float64(len(of.failed())), Compared: fmt.Sprint(len(of), " reads")}
	}
	seconds := func(name string, d time.Duration) row { return row{Name: name, Value: d.Seconds(), Unit: "s"} }
	return []row{
		failures("cold start", cold).atMost(0),
		seconds(fmt.Sprintf("cold start: until %d clients watch", len(watches.succeeded())), lastEnd(watches.succeeded(), f.cold.from)),
		failures("rolling restart", roll).atMost(0),
		seconds("rolling restart: slowest read", roll.percentile(100)).atMost(1),
		seconds("rolling restart: slowest stop of a node", f.longestStop).atMost(30),
		failures("hang of the fullest node", hang).atMost(0),
		seconds("hang: slowest read", hang.percentile(100)),
		seconds("outage of all nodes: from their start until no read fails", lastEnd(outage.failed(), f.back.from)),
		seconds(fmt.Sprintf("outage: until no read takes %.0f s", slowRead.Seconds()), lastEnd(outage.failedOrSlow(), f.back.from)),
		failures("kill of the fullest node", kill).atMost(float64(len(kill) / 1000)),
		seconds("kill: until the p99 of 5 s is first below 100 ms", firstCalm).atMost(45),
		seconds("kill: until it stays there, of the 60 s observed", staysCalm).atMost(45),
		seconds(fmt.Sprintf("rotation with one node down: until %d of %d workers have read it", len(rotated), f.workers), lastEnd(rotated, f.rotation.from)).atMost(2),
		{Name: "watches that returned an error", Value: float64(len(watches.failed()))},
		row{Name: "most memory of a node", Value: f.mostMemory / (1 << 20), Unit: "MiB"}.atMost(1024),
	}
}

// lastEnd returns how long after from the last event finished.
func lastEnd(all events, from time.Time) (last time.Duration) {
	for _, e := range all {
		last = max(last, time.Unix(0, e.Began).Add(e.Took).Sub(from))
	}
	return last
}

// untilCalm returns when a period's first tick with quick reads began, and when its last one without them ended.
func untilCalm(reads events, p period) (first, stays time.Duration) {
	for at := time.Duration(0); at < afterKill; at += fleetTick {
		tick := reads.beganIn(period{p.from.Add(at), p.from.Add(at + fleetTick)})
		if len(tick) > 0 && tick.percentile(99) < calmP99 {
			continue
		}
		if stays = at + fleetTick; first == at {
			first = stays
		}
	}
	return first, stays
}

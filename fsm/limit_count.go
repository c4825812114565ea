package fsm

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	domainCount = "count"
	maxBusiest  = 20
)

// counter counts the uses of a capped record in the current window. Each agent has one row for all its roles, since it can make up
// new ones, and for all copies of the path, since it can name their scopes. One more row lists the tenant's busiest agents.
type counter struct {
	t      Tx
	r      *record
	endsAt int64
}

func (x *access) counterOf(r *record) counter {
	endsAt, _ := windowEnd(r.head.GetLimit().GetPer(), x.st.Time) // validateSetLimit has checked it
	return counter{x.t, r, endsAt}
}

// key starts with the window's end, so that ended windows form one range.
func (c counter) key(agent string) []byte {
	name := c.t.Opaque(domainCount, c.r.scope.Tenant, c.r.path, c.r.head.GetLimit().GetPer(), agent)
	return append(binary.BigEndian.AppendUint64(nil, uint64(c.endsAt)), name...)
}

func (c counter) of(agent string) *fsmpb.Count {
	count := &fsmpb.Count{Agent: agent}
	c.t.Get(tableCount, c.key(agent), count)
	return count
}

func (c counter) busiest() *fsmpb.Counts {
	counts := &fsmpb.Counts{EndsAt: c.endsAt}
	c.t.Get(tableCount, c.key(""), counts)
	return counts
}

// take counts one use, or returns false if the agent has reached the cap.
func (c counter) take(agent string) bool {
	count := c.of(agent)
	if count.GetRequests() >= c.r.head.GetLimit().GetRequests() {
		return false
	}
	count.Requests++
	c.t.Set(tableCount, c.key(agent), count)

	ranked := append(slices.DeleteFunc(c.busiest().GetAgents(), func(o *fsmpb.Count) bool { return o.GetAgent() == agent }), count)
	slices.SortStableFunc(ranked, func(a, b *fsmpb.Count) int { return cmp.Compare(b.GetRequests(), a.GetRequests()) })
	c.t.Set(tableCount, c.key(""), &fsmpb.Counts{EndsAt: c.endsAt, Agents: ranked[:min(len(ranked), maxBusiest)]})
	return true
}

// visibleCounts shows an agent its own count, and other callers the busiest agents in the record's scope. It returns nil for a
// record without a cap.
func (x *access) visibleCounts(r *record) *fsmpb.Counts {
	if r.head.GetLimit().GetRequests() == 0 {
		return nil
	}
	c, agent := x.counterOf(r), r.scope.Agent
	if x.caller.Class == ClassAgent {
		agent = x.caller.Agent
	}
	if agent == "" {
		return c.busiest()
	}
	return &fsmpb.Counts{EndsAt: c.endsAt, Agents: []*fsmpb.Count{c.of(agent)}}
}

// dropEndedCounts deletes rows that nothing reads any more, because log time never runs backwards.
func dropEndedCounts(t Tx, st *State) {
	if st.Level >= 3 {
		t.DeleteBefore(tableCount, binary.BigEndian.AppendUint64(nil, uint64(st.Time)))
	}
}

var windowLengths = map[string]time.Duration{
	"second": time.Second, "minute": time.Minute, "hour": time.Hour, "day": 24 * time.Hour, "week": 7 * 24 * time.Hour,
}

// windowEnd returns when the next window of the UTC calendar starts.
func windowEnd(per string, now int64) (_ int64, known bool) {
	t := time.Unix(0, now).UTC()
	if per == "month" {
		return time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC).UnixNano(), true
	}
	length, known := windowLengths[per]
	return t.Truncate(length).Add(length).UnixNano(), known // Truncate counts from a Monday
}

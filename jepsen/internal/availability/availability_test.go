package availability

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/jepsen/check"
	"github.com/hexrdev/hexrd/jepsen/history"
)

const s = time.Second

// gets are the calls of a client. Those that start between from and to have that latency and outcome. The others succeed in 10 ms.
func gets(worker int, from, to, latency time.Duration, outcome history.Outcome) (c calls) {
	for at := time.Duration(0); at < Length; at = c[len(c)-1].End + 90*ms {
		o := history.Op{Workload: "register", Worker: worker, Kind: history.Get, Start: at, End: at + 10*ms, Outcome: history.OK}
		if from <= at && at < to {
			o.End, o.Outcome = at+latency, outcome
		}
		c = append(c, o)
	}
	return c
}

func TestRow(t *testing.T) {
	quick := gets(1, 0, 0, 0, history.OK)
	for name, c := range map[string]struct {
		calls calls
		want  string
	}{
		"healthy":         {quick, "no late call failed | 0 of 450 | 0 | 0 | 0 s | 0 s | 10 ms"},
		"one hiccup":      {gets(0, 30*s, 30*s+ms, 510*ms, history.OK), "no late call failed | 0 of 445 | 0 | 0 | 0 s | 0 s | 10 ms"},
		"early failure":   {gets(0, 0, s, 6*s, history.Unknown), "no late call failed | 1 of 391 | 0 | 1 | 6 s | 0 s | 10 ms"},
		"late failure":    {gets(0, grace, grace+ms, 10*ms, history.Refused), "**failed: availability** | 1 of 450 | 1 | 0 | 20 s"},
		"no late call":    {gets(0, 0, s, Length, history.OK), "**failed: availability** | 0 of 1 | 0 | 1 | never | 0 s | no call"},
		"one slow client": {append(gets(0, 0, Length, 410*ms, history.OK), quick...), "no late call failed | 0 of 540 | 0 | 0 | never | 0 s | 410 ms"},
	} {
		row := Row{Case: Case{demands: []demand{recovers}}, Observed: Observed{calls: c.calls}}
		row.Results = []check.Result{row.Case.Check(row.Observed)}
		if !strings.Contains(row.String(), c.want) {
			t.Errorf("%s: %s lacks %s", name, row, c.want)
		}
	}
}

func TestLeadership(t *testing.T) {
	start := time.Now()
	line := func(at time.Duration, msg string, term int) string {
		return fmt.Sprintf(`{"time":%q,"msg":%q,"term":%d}`+"\n", start.Add(at).Format(time.RFC3339Nano), msg, term)
	}
	for name, c := range map[string]struct {
		leader, follower string
		elections        int
		keeps, elects    bool
	}{
		"a follower returns": {follower: line(s, noLeaderMessage, 0) + "exit\n" + line(2*s, electedMessage, 2), keeps: true},
		"no successor":       {leader: line(s, noLeaderMessage, 0)},
		"a successor":        {leader: line(30*s, electedMessage, 3), follower: line(4*s, electedMessage, 3), elections: 1, elects: true},
		"a late successor":   {follower: line(16*s, electedMessage, 3), elections: 1},
		"after the fault":    {leader: line(Length+s, electedMessage, 3), keeps: true},
	} {
		logs := map[string]string{}
		for node, log := range map[string]string{"n1": c.leader, "n2": c.follower} {
			logs[node] = filepath.Join(t.TempDir(), "log")
			if err := os.WriteFile(logs[node], []byte(line(-s, electedMessage, 2)+log), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		l, err := readLeadership(logs, "n1", start)
		kept, elected := keepsLeader.check(Observed{leadership: l}) == nil, elects.check(Observed{leadership: l}) == nil
		if err != nil || len(l.elections) != c.elections || kept != c.keeps || elected != c.elects {
			t.Errorf("%s: %+v, kept: %t, elected: %t, %v", name, l, kept, elected, err)
		}
	}
}

func TestSelect(t *testing.T) {
	got, err := Select([]string{"*-firewall", "leader-firewall"})
	if err != nil || !slices.Equal(names(got), []string{"leader-firewall", "follower-firewall"}) {
		t.Errorf("%v, %v", names(got), err)
	}
	if _, err := Select([]string{"*", "earthquake"}); err == nil || !strings.Contains(err.Error(), "leader-kill") {
		t.Errorf("an unknown case: %v", err)
	}
}

func TestSelectPairs(t *testing.T) {
	for pattern, want := range map[string]int{"*": len(regularPairs), "pair-*": 49, "pair-kill+*": 7, "pair-pause+kill": 1, "*-kill": 0} {
		got, err := Select([]string{pattern})
		got = slices.DeleteFunc(got, func(c Case) bool { return !c.isPair() })
		if err != nil || len(got) != want {
			t.Errorf("%s: got %v, %v; want %d pairs", pattern, names(got), err, want)
		}
	}
}

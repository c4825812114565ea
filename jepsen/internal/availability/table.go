package availability

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/jepsen/check"
	"github.com/hexrdev/hexrd/jepsen/history"
)

var columns = []string{
	"case", "result", "failed calls", "failed late", "pauses", "gets normal after", "lists normal after",
	"late get", "late list", "late new client", "leader changes",
}

// Row is a case with its outcome.
type Row struct {
	Case     Case
	Observed Observed
	Results  []check.Result // of all checkers; none: the case could not be run
}

// Table returns the rows in Markdown. jepsen/AVAILABILITY.md explains the columns.
func Table(rows []Row) string {
	lines := []string{markdown(columns...), strings.Repeat("|---", len(columns)) + "|"}
	for _, r := range rows {
		lines = append(lines, r.String())
	}
	return strings.Join(lines, "\n") + "\n"
}

func (r Row) String() string {
	name := "`" + r.Case.Name + "`"
	if len(r.Results) == 0 {
		return markdown(name, "**could not run**")
	}
	all := r.Observed.calls
	lateCalls := all.where(late)
	return markdown(
		name, r.result(),
		fmt.Sprintf("%d of %d", len(all.where(failed)), len(all)), strconv.Itoa(len(lateCalls.where(failed))), strconv.Itoa(all.pauses()),
		recovery(all.of("register").normalAfter()), recovery(all.of("list").normalAfter()),
		latency(lateCalls.of("register").worstMedian(history.Get)), latency(lateCalls.of("list").worstMedian(history.List)),
		latency(lateCalls.where(ofNewClient).slowest()), changes(r.Observed.leadership.elections),
	)
}

func (r Row) result() string {
	var checkers []string
	for _, res := range r.Results {
		if !res.OK() {
			checkers = append(checkers, res.Name)
		}
	}
	switch {
	case len(checkers) > 0:
		return "**failed: " + strings.Join(checkers, ", ") + "**"
	case len(r.Case.demands) == 0:
		return "nothing demanded"
	}
	var met []string
	for _, d := range r.Case.demands {
		met = append(met, d.met)
	}
	return strings.Join(met, ", ")
}

func markdown(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |" }

func recovery(after time.Duration) string {
	if after > Length-slowWindow {
		return "never"
	}
	return short(after)
}

func latency(d time.Duration) string {
	if d == 0 {
		return "no call"
	}
	return short(d)
}

func changes(elections []time.Duration) string {
	switch len(elections) {
	case 0:
		return "0"
	case 1:
		return "1, at " + short(elections[0])
	}
	return fmt.Sprintf("%d, from %s", len(elections), short(elections[0]))
}

func short(d time.Duration) string {
	if d > 0 && d < time.Second {
		return fmt.Sprintf("%d ms", d.Round(ms).Milliseconds())
	}
	return fmt.Sprintf("%.3g s", d.Round(100*ms).Seconds())
}

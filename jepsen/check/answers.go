package check

import (
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/jepsen/history"
)

// strange lists the error reasons that no network, process or clock fault can explain.
var strange = map[string]bool{
	"INTERNAL": true, "CORRUPT": true, "REQUEST_ID_REUSED": true, "WRONG_CLASS": true, "UNKNOWN_METHOD": true, "INVALID_ARGUMENT": true,
}

// Answers reports operations that ended with a strange reason, or with another outcome than their Op.Must.
func Answers(e *Evidence) Result {
	r := Result{Name: "answers", Checked: len(e.Ops)}
	for i := range e.Ops {
		o := &e.Ops[i]
		switch {
		case strange[reason(o)]:
			r.problem("%s ended with %s", name(o), o.Reason)
		case o.Must != "" && o.Decided() && o.Outcome != o.Must:
			r.problem("%s by %s must be %s", name(o), o.Caller, o.Must)
		}
	}
	return r
}

// reason returns an operation's reason without the details after the colon.
func reason(o *history.Op) string {
	stable, _, _ := strings.Cut(o.Reason, ":")
	return stable
}

const (
	// settledShare is the share of the final reads that must be answered.
	settledShare = 0.95
	// settledMedian bounds the median duration of the final reads, even on a busy machine.
	settledMedian = time.Second
)

// Settled checks that the cluster answers the final reads, which are made after all faults have ended. Each read has
// several tries, and the workloads go on meanwhile.
func Settled(e *Evidence) Result {
	r := Result{Name: "settled"}
	answered := map[string]bool{}
	var took []time.Duration
	for i := range e.Ops {
		if o := &e.Ops[i]; o.Worker == history.LastWorker {
			took = append(took, o.End-o.Start)
			what := o.Kind + " " + o.Path + " at " + o.Node
			answered[what] = answered[what] || o.Decided()
		}
	}
	decided := 0
	for _, ok := range answered {
		if r.Checked++; ok {
			decided++
		}
	}
	if float64(decided) < settledShare*float64(r.Checked) {
		r.problem("%d of %d reads at healthy nodes were answered", decided, r.Checked)
	}
	if slices.Sort(took); len(took) > 0 && took[len(took)/2] > settledMedian {
		r.problem("half of the reads at healthy nodes take %s and more", took[len(took)/2].Round(time.Millisecond))
	}
	return r
}

// succeedsAtLast checks that the last try of a kind of operation succeeded after the faults had ended. Otherwise a
// workload whose calls all fail would pass.
func succeedsAtLast(r *Result, e *Evidence, kind string) {
	for _, o := range slices.Backward(e.Ops) {
		if o.Kind == kind && o.Worker == history.LastWorker {
			if o.Outcome != history.OK {
				r.problem("%s still fails with %s after the faults have ended", name(&o), o.Reason)
			}
			return
		}
	}
}

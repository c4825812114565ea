package availability

import (
	"errors"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/jepsen/check"
)

const electionLimit = 15 * time.Second

// Observed is what happened during a fault. Its times count from the fault's start.
type Observed struct {
	calls      calls
	leadership leadership
}

// demand is what a case asks of the cluster.
type demand struct {
	met   string               // the table's result
	check func(Observed) error // fails if the cluster fell short
}

var (
	recovers    = demand{"no late call failed", lateCallsAnswered}
	neverFails  = demand{"no call failed", callsAnswered}
	elects      = demand{"a leader was elected", electedInTime}
	keepsLeader = demand{"the leader stayed", leaderStayed}
)

// Check reports the demands of the case that the cluster missed.
func (c Case) Check(o Observed) check.Result {
	r := check.Result{Name: "availability", Checked: len(o.calls)}
	for _, d := range c.demands {
		if err := d.check(o); err != nil {
			r.Problems = append(r.Problems, err.Error())
		}
	}
	return r
}

func lateCallsAnswered(o Observed) error {
	return allAnswered(o.calls.where(late), "calls after "+short(grace))
}

func callsAnswered(o Observed) error { return allAnswered(o.calls, "calls") }

func allAnswered(c calls, what string) error {
	if len(c) == 0 {
		return fmt.Errorf("there were no %s", what)
	}
	if bad := c.where(failed); len(bad) > 0 {
		o := bad[0]
		return fmt.Errorf("%d of %d %s failed; the first is op %d (%s at %s, %s)", len(bad), len(c), what, o.ID, o.Kind, short(o.Start), o.Reason)
	}
	return nil
}

func electedInTime(o Observed) error {
	if won := o.leadership.elections; len(won) == 0 || won[0] > electionLimit {
		return fmt.Errorf("no leader was elected within %s", short(electionLimit))
	}
	return nil
}

func leaderStayed(o Observed) error {
	if o.leadership.lost || len(o.leadership.elections) > 0 {
		return errors.New("the leader stepped down")
	}
	return nil
}

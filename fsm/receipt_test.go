package fsm_test

import (
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

func (b bench) checkReceipt(st *fsm.State, receipt *fsmpb.Receipt, later time.Duration) (got fsmpb.Outcome) {
	if err := b.Read(func(rows fsm.Rows) error {
		got = st.CheckReceipt(rows, mainID, receipt, st.Time+int64(later))
		return nil
	}); err != nil {
		b.T.Fatal(err)
	}
	return got
}

func TestWhatEndsAUse(t *testing.T) {
	key := func(ttl time.Duration) *fsmpb.Access {
		a := bind("k", agentScope, "key", bound("api.own.io", "/v1"))
		a.GetPut().Ttl = int64(ttl)
		return a
	}
	type steps = []*fsmpb.Access
	rotate := func(grace time.Duration, then ...*fsmpb.Access) steps {
		return append(steps{begin("k", agentScope, time.Minute), stage("k", agentScope, 1, "next"), commitWithGrace(grace)}, then...)
	}
	for name, c := range map[string]struct {
		steps steps
		later time.Duration
		want  fsmpb.Outcome
	}{
		"nothing":                        {nil, time.Minute, ok},
		"a put":                          {steps{key(0)}, 0, ok},
		"puts that prune it":             {steps{key(0), key(0), key(0)}, 0, ok},
		"a rotation without grace":       {rotate(0), 0, ok},
		"that, on a slow clock":          {rotate(0), -time.Minute, ok},
		"its expiry":                     {nil, time.Hour, wasGone},
		"its expiry after a put":         {steps{key(0)}, time.Hour, wasGone},
		"its successor's expiry":         {steps{key(time.Minute)}, time.Minute, wasGone},
		"a deletion":                     {steps{del("k", agentScope)}, 0, wasGone},
		"a deletion and a put":           {steps{del("k", agentScope), key(0)}, 0, wasGone},
		"deleting it":                    {steps{delVersion(0)}, 0, wasGone},
		"deleting it after a put":        {steps{key(0), delVersion(1)}, 0, wasGone},
		"destroying all, and a put":      {steps{destroy("k", agentScope, 0), key(0)}, 0, wasGone},
		"destroying it after a put":      {steps{key(0), destroy("k", agentScope, 1)}, 0, wasGone},
		"destroying it during its grace": {rotate(time.Minute, destroy("k", agentScope, 1)), 0, wasGone},
		"destroying it after its grace":  {rotate(0, destroy("k", agentScope, 1)), 0, wasGone},
	} {
		t.Run(name, func(t *testing.T) {
			b := newCluster(t)
			b.All(ok, b.Access(operID, raise(4, 1)))
			b.Set("versions_kept", "2")
			b.One(provID, key(time.Hour), ok)
			receipt := b.One(mainID, use("k", "api.own.io", "/v1"), ok).GetReceipt()
			for _, step := range c.steps {
				b.One(provID, step, ok)
				b.One(nodeID, sweep(), ok)
			}
			if got := b.checkReceipt(b.State(), receipt, c.later); got != c.want {
				t.Errorf("%v, want %v", got, c.want)
			}
		})
	}
}

// A node that lags lacks the secret, as one does after a recovery that lost it. Only the recovery ends the use.
func TestReceiptAtANodeWithoutItsSecret(t *testing.T) {
	b, behind := newCluster(t), newCluster(t)
	b.One(provID, bind("k", agentScope, "key", bound("api.own.io", "/v1")), ok)
	b.All(ok, b.Access(operID, raise(1, 1)))
	if b.One(mainID, use("k", "api.own.io", "/v1"), ok).GetReceipt() != nil {
		t.Error("a receipt at level 1, whose nodes may refuse it")
	}
	b.All(ok, b.Access(operID, raise(2, 1)))
	receipt, st := b.One(mainID, use("k", "api.own.io", "/v1"), ok).GetReceipt(), *behind.State()
	if got := behind.checkReceipt(&st, receipt, 0); got != ok {
		t.Errorf("at a node that lags: %v", got)
	}
	st.Epoch = &fsmpb.Epoch{Number: 1, Id: make([]byte, 16)}
	if got := behind.checkReceipt(&st, receipt, 0); got != wasGone {
		t.Errorf("after a recovery: %v", got)
	}
}

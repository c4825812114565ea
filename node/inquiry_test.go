package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/tasks"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/internal/succession"
)

// hungN2 are peers of which n2 never answers.
type hungN2 struct {
	Peers
	asked atomic.Int64
}

func (p *hungN2) Status(ctx context.Context, id, _ string) (*vitals.Report, error) {
	if id == "n2" {
		p.asked.Add(1)
		<-ctx.Done()
	}
	return &vitals.Report{Id: id}, ctx.Err()
}

func TestHungVoterDelaysNoOtherAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		others, voters := &hungN2{}, []*fsmpb.Server{{Id: "n2"}, {Id: "n3"}}
		q := newInquiry(peers{others, tasks.New(slog.New(slog.DiscardHandler), func() {})})
		for index := range uint64(3) {
			q.ask(voters, &vitals.Report{LastIndex: index})
			time.Sleep(succession.Tick)
			if answers, askedAll := q.answers(voters); len(answers) != 1 || answers[0].Asker.LastIndex != index || askedAll {
				t.Errorf("after question %d: %+v; asked all: %t", index, answers, askedAll)
			}
		}
		time.Sleep(askTimeout)
		if answers, askedAll := q.answers(voters); len(answers) != 1 || !askedAll || others.asked.Load() != 1 {
			t.Errorf("after the timeout: %+v; asked all: %t; n2 got %d questions", answers, askedAll, others.asked.Load())
		}
	})
}

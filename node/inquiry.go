package node

import (
	"context"
	"sync"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/vitals"
	"github.com/hexrdev/hexrd/node/internal/succession"
)

// inquiry asks voters in the background, so a voter that hangs delays neither the caller nor the other answers.
type inquiry struct {
	peers peers

	mu     sync.Mutex
	open   map[string]bool                // the voters that are being asked
	latest map[string][]succession.Answer // each voter's answer, or none if the question failed
}

func newInquiry(p peers) *inquiry {
	return &inquiry{peers: p, open: map[string]bool{}, latest: map[string][]succession.Answer{}}
}

// ask asks each voter that has no open question.
func (q *inquiry) ask(voters []*fsmpb.Server, leader *vitals.Report) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range voters {
		if q.open[s.GetId()] {
			continue
		}
		q.open[s.GetId()] = true
		q.peers.tasks.Go(func(ctx context.Context) {
			answer := asAnswers(q.peers.askRunning(ctx, s), leader)
			q.mu.Lock()
			defer q.mu.Unlock()
			q.open[s.GetId()], q.latest[s.GetId()] = false, answer
		})
	}
}

// answers returns the voters' latest answers, and whether each voter has answered or failed to.
func (q *inquiry) answers(voters []*fsmpb.Server) (answers []succession.Answer, askedAll bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	askedAll = true
	for _, s := range voters {
		answer, asked := q.latest[s.GetId()]
		answers, askedAll = append(answers, answer...), askedAll && asked
	}
	return answers, askedAll
}

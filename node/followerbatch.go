package node

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/store"
)

const (
	// proposalTimeout is how long a leader may leave a proposal unanswered. After that its outcome is unknown.
	proposalTimeout = 3 * time.Second
	// reportInterval is how often a follower tells the leader its mark and its clock, also where nobody
	// calls it.
	reportInterval = 5 * time.Second
)

// followerBatcher sends a follower's accesses to the leader. One proposal is under way at a
// time: accesses that arrive meanwhile wait and become the next one. So batches grow
// with the load, no timer is needed, and an idle node adds no delay.
type followerBatcher struct {
	cfg     Config
	members *members
	store   *store.Store
	queue   *fairQueue
	leader  leaderContext
}

func (b *followerBatcher) run(ctx context.Context) {
	for b.queue.wait(ctx) {
		if batch := b.queue.takeBatch(); len(batch) > 0 {
			b.forward(ctx, batch)
		}
	}
}

// forward sends a batch to the leader, and hands each call its results.
func (b *followerBatcher) forward(ctx context.Context, batch []*call) {
	sent := time.Now()
	reply, err := b.propose(ctx, batch)
	results := reply.GetResults()
	for _, c := range batch {
		if err != nil {
			c.done <- decision{err: err}
			continue
		}
		c.done <- decision{sent: sent, results: results[:len(c.accesses)], index: reply.GetIndex()}
		results = results[len(c.accesses):]
	}
}

func (b *followerBatcher) propose(ctx context.Context, batch []*call) (*fsmpb.ProposalReply, error) {
	id, addr := b.members.Leader()
	if id == "" {
		return nil, refusal.NoLeader
	}
	if id == b.cfg.ID { // since the calls were queued
		return nil, refusal.NotLeader(id, addr)
	}
	var accesses []*fsmpb.Access
	for _, c := range batch {
		accesses = append(accesses, c.accesses...)
	}
	data, err := b.encode(accesses)
	if err != nil {
		return nil, invalidProposal("it cannot be encoded")
	}
	ctx, cancel := context.WithTimeout(b.leader.get(ctx, id), proposalTimeout)
	defer cancel()
	answer, err := b.cfg.Peers.Propose(ctx, id, addr, data)
	if err != nil {
		return nil, err
	}
	var reply fsmpb.ProposalReply
	if err := proto.Unmarshal(answer, &reply); err != nil || len(reply.GetResults()) != len(accesses) {
		return nil, fmt.Errorf("%w: the leader's response cannot be decoded", refusal.UnknownOutcome)
	}
	return &reply, nil
}

// encode makes a proposal. Each also tells the leader this node's mark and clock.
func (b *followerBatcher) encode(accesses []*fsmpb.Access) ([]byte, error) {
	return proto.Marshal(&fsmpb.Proposal{
		Format: proposalFormat, NodeTime: b.cfg.Now().UnixNano(), Accesses: accesses, Mark: ownMark(b.members, b.store),
	})
}

// report sends proposals without accesses, so that the leader knows this node's mark and clock.
func (b *followerBatcher) report(ctx context.Context) {
	for sleep.For(ctx, reportInterval) {
		id, addr := b.members.Leader()
		if id == "" || id == b.cfg.ID || b.store.State().TrustDomain == "" {
			continue
		}
		data, err := b.encode(nil)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, reportInterval)
		_, _ = b.cfg.Peers.Propose(ctx, id, addr, data) // the next report is soon
		cancel()
	}
}

package node

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

const (
	proposalFormat = 1
	// maxProposal bounds a proposal: a batch, and the largest access beside it.
	maxProposal = 8 << 20
)

// handlePropose puts the accesses of another node into this leader's next batch, and answers with their results.
func (b *leaderBatcher) handlePropose(ctx context.Context, from string, proposal []byte) ([]byte, error) {
	p, err := b.decodeProposal(from, proposal)
	if err != nil {
		return nil, err
	}
	if _, err := b.members.asLeader(); err != nil {
		return nil, err
	}
	b.reached.Store(true)
	b.clock.record(from, p.GetNodeTime())
	b.marks.add(p.GetMark())
	if len(p.GetAccesses()) == 0 { // a report
		return proto.Marshal(&fsmpb.ProposalReply{})
	}
	c := newCall(ctx, p.GetAccesses())
	if !b.queue.push(from, c) {
		return nil, refusal.Overloaded
	}
	d := c.await(b.tasks)
	if d.err != nil {
		return nil, d.err
	}
	return proto.Marshal(&fsmpb.ProposalReply{Index: d.index, Results: d.results})
}

func invalidProposal(why string) error {
	return refusal.InvalidProposal.With(refusal.InvalidProposal.Message + ": " + why)
}

func (b *leaderBatcher) decodeProposal(from string, data []byte) (*fsmpb.Proposal, error) {
	var p fsmpb.Proposal
	if len(data) > maxProposal || proto.Unmarshal(data, &p) != nil {
		return nil, invalidProposal("it cannot be decoded")
	}
	switch {
	case p.GetFormat() != proposalFormat:
		return nil, invalidProposal("its format is unknown: run the same version of hexrd on all nodes")
	case len(p.GetAccesses()) > fsm.MaxAccesses, len(p.GetAccesses()) == 0 && p.GetMark() == nil:
		return nil, invalidProposal(fmt.Sprintf("it has %d accesses", len(p.GetAccesses())))
	}
	if m := p.GetMark(); m != nil && m.GetNode() != from {
		return nil, invalidProposal("it carries another node's mark")
	}
	for _, a := range p.GetAccesses() {
		if a.GetNode() != from {
			return nil, invalidProposal("it was made on behalf of another node")
		}
	}
	return &p, nil
}

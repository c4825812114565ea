package node

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// FuzzProposal: what a node proposes for another one, or not decodable, is
// refused.
func FuzzProposal(f *testing.F) {
	keys, err := seal.NewKeyring([16]byte{1})
	if err != nil {
		f.Fatal(err)
	}
	b := &leaderBatcher{cfg: Config{Keys: keys}.withDefaults()}
	data, err := proto.Marshal(&fsmpb.Proposal{Format: proposalFormat, NodeTime: time.Now().UnixNano(), Accesses: []*fsmpb.Access{
		{Node: "n1", Caller: agentID, Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: "k"}}},
	}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := b.decodeProposal("n1", data)
		if err != nil {
			return
		}
		for _, a := range p.GetAccesses() {
			if a.GetNode() != "n1" {
				t.Fatal("in another node's name")
			}
		}
	})
}

package server

import (
	"context"

	"github.com/hexrdev/hexrd/api"
	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

// backend is what the API calls (api.Backend, AuditBackend and ClusterBackend). The embedded parts answer the rest.
type backend struct {
	node      *node.Node
	nodeID    string
	keys      *keyring.Keys
	signing   keyring.Signing
	reseal    keyring.Reseal
	unsealing *keyring.Unsealing

	*status            // Healthy, Status, Members
	auditRoots         // Root, VerifyHeader
	membership.Changes // CheckRemoval, RemoveMember, Transfer
}

func (b backend) Do(ctx context.Context, accesses []*fsmpb.Access) ([]*fsmpb.Result, uint64, error) {
	return b.clock.Do(ctx, accesses)
}

func (b backend) Store() api.Store    { return b.node.Store() }
func (b backend) Keys() *seal.Keyring { return b.keys.Ring() }
func (b backend) NodeID() string      { return b.nodeID }

// Init is refused by the rules, since there is a cluster, unless it is a retry of the very access
// that this cluster began with.
func (b backend) Init(ctx context.Context, a *fsmpb.Access) (*fsmpb.Result, error) {
	b.FirstMember(a, b.Keys())
	results, _, err := b.Do(ctx, []*fsmpb.Access{a})
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// KeyUses is what each member still has under old storage keys, by key. Members that did not
// answer are under 0.
func (b backend) KeyUses(ctx context.Context) map[uint32][]*hexrv1.KeyUse {
	out := map[uint32][]*hexrv1.KeyUse{}
	for _, a := range b.reseal.AllKeyUses(ctx) {
		if a.Err != nil {
			out[0] = append(out[0], &hexrv1.KeyUse{Node: a.Member.GetId()})
			continue
		}
		for _, u := range a.Value {
			out[u.GetKeyId()] = append(out[u.GetKeyId()], &hexrv1.KeyUse{
				Node: a.Member.GetId(), Answered: true, Rows: u.GetRows(), LogEntries: u.GetLogEntries(), Snapshots: u.GetSnapshots(),
			})
		}
	}
	return out
}

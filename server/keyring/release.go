package keyring

import (
	"context"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/seal"
)

// Release hands keys to other members.
type Release struct {
	Keys *Keys
	// RecordFor puts an access through the log in the name of the node that calls.
	RecordFor func(context.Context, cluster.Peer, *fsmpb.Access) error
}

// Key gives a member one key. The key leaves after the rules have decided that the node is
// a member, and the audit has the release.
func (r Release) Key(ctx context.Context, to cluster.Peer, req *clusterpb.KeyRequest) ([]byte, error) {
	kind := seal.KeyKind(req.GetKind())
	if fsm.KeyKind(kind) == fsmpb.Key_KIND_UNSPECIFIED || req.GetKeyId() == 0 {
		return nil, refusal.Denied.With("unknown kind of key")
	}
	if !r.Keys.Ring().Has(kind, req.GetKeyId()) {
		return nil, refusal.NotYet.With("this node does not hold the key")
	}
	release := &fsmpb.KeyRelease{Kind: fsm.KeyKind(kind), KeyId: req.GetKeyId(), AuditKey: to.AuditKey}
	if err := r.RecordFor(ctx, to, &fsmpb.Access{Op: &fsmpb.Access_KeyRelease{KeyRelease: release}}); err != nil {
		return nil, err
	}
	return r.Keys.Ring().ExportKey(kind, req.GetKeyId())
}

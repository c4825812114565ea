package keyring

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// resealShare is how many times longer a node rests than it worked. Resealing a batch of rows blocks Apply, which must get
	// its turn between batches.
	resealShare = 9
	// retiredInterval is how often a node looks for keys that are retired already. Only a
	// snapshot can bring them back.
	retiredInterval = time.Minute
)

// Reseal seals what is on this node's disk with the active storage key: rows, and raft's term
// and vote. The log and the snapshots change by themselves. When nothing is left under an old
// key the node reports that in the log, and the key can be retired.
type Reseal struct{ Config }

// Run works until ctx ends.
func (r Reseal) Run(ctx context.Context) {
	var looked time.Time
	r.repeat(ctx, "could not re-encrypt rows with the new storage key, or record that; will retry", nil, func(ctx context.Context) error {
		if err := errors.Join(r.resealRows(ctx), r.Replica.ResealVote()); err != nil {
			return err
		}
		if !slices.ContainsFunc(r.Store.State().Keys.GetKeys(), isReplaced) && time.Since(looked) < retiredInterval {
			return nil
		}
		looked = time.Now()
		return r.reportUse(ctx)
	})
}

func (r Reseal) resealRows(ctx context.Context) error {
	for {
		begin := time.Now()
		done, err := r.Store.Reseal()
		if err != nil || done {
			return err
		}
		if !sleep.For(ctx, resealShare*time.Since(begin)) {
			return ctx.Err()
		}
	}
}

func isReplaced(k *fsmpb.Key) bool {
	return k.GetKind() == fsmpb.Key_KIND_STORAGE && k.GetState() == fsmpb.Key_STATE_REPLACED
}

// reportUse logs which old keys this node has come to use or no longer uses.
func (r Reseal) reportUse(ctx context.Context) error {
	keys := r.Store.State().Keys.GetKeys()
	if !slices.ContainsFunc(keys, isOld) || !r.isMember() {
		return nil
	}
	uses, err := r.KeyUse()
	if err != nil {
		return err
	}
	for _, u := range uses {
		i := slices.IndexFunc(keys, func(k *fsmpb.Key) bool { return isOld(k) && k.GetId() == u.GetKeyId() })
		used := u.GetRows() > 0 || u.GetLogEntries() > 0 || u.GetSnapshots() > 0
		if i < 0 || !r.isNews(keys[i], used) {
			continue
		}
		use := &fsmpb.KeyUse{KeyId: u.GetKeyId(), Used: used}
		if err := r.recordStep(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeyUse{KeyUse: use}}); err != nil {
			return err
		}
	}
	return nil
}

// isNews reports whether used differs from what the log says about this node and the key. The log treats a retired key as unused.
func (r Reseal) isNews(k *fsmpb.Key, used bool) bool {
	unused := slices.Contains(k.GetUnusedBy(), r.NodeID) || k.GetState() == fsmpb.Key_STATE_RETIRED
	return used == unused
}

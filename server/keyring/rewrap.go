package keyring

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/seal"
	"github.com/hexrdev/hexrd/store"
)

const (
	rewrapCount = 256     // versions of one access
	rewrapBytes = 1 << 20 // of their sealed values: Apply writes them
)

// Rewrap puts the values of all secrets under the active value key: it wraps the data key of
// each version again, and leaves the value as it is. The leader does it for the whole cluster,
// through the log. The state tells what is left, so a new leader goes on where the last one
// stopped.
type Rewrap struct{ Config }

// Run works until ctx ends, while this node leads.
func (r Rewrap) Run(ctx context.Context) {
	r.repeat(ctx, "could not rewrap versions with the new value key; will retry", nil, r.rewrapAll)
}

// activeKey is the active value key. stale reports versions under another one.
func (r Rewrap) activeKey() (id uint32, stale bool) {
	active := r.Keys.Ring().Active(seal.ValueKey)
	for _, u := range r.Store.State().Uses {
		stale = stale || u.GetKeyId() != active
	}
	for _, k := range r.Store.State().Keys.GetKeys() {
		if k.GetKind() == fsmpb.Key_KIND_VALUE && k.GetState() == fsmpb.Key_STATE_ACTIVE {
			return active, stale && k.GetId() == active // the keyring may be behind the log
		}
	}
	return 0, false
}

func (r Rewrap) rewrapAll(ctx context.Context) error {
	key, stale := r.activeKey()
	if !stale || !r.Replica.Leads() {
		return nil
	}
	var from []byte
	failed := 0
	for {
		begin := time.Now()
		page, err := r.Store.StaleVersions(ctx, from, key, rewrapCount, rewrapBytes)
		if err != nil {
			return err
		}
		op, bad := r.wrap(key, page.Versions)
		failed += bad
		if len(op.GetItems()) > 0 {
			if err := r.recordStep(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeyRewrap{KeyRewrap: op}}); err != nil {
				return err
			}
			if err := r.throttle(ctx, len(op.GetItems()), time.Since(begin)); err != nil {
				return err
			}
		}
		if from = page.Next; from == nil {
			break
		}
		if now, _ := r.activeKey(); now != key || !r.Replica.Leads() {
			return nil
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d versions cannot be decrypted: check the disks and `hexrd keys status`", failed)
	}
	return nil
}

// wrap wraps the versions' data keys with the new key; failed counts those that do not open.
func (r Rewrap) wrap(key uint32, versions []store.StaleVersion) (op *fsmpb.KeyRewrap, failed int) {
	ring := r.Keys.Ring()
	op = &fsmpb.KeyRewrap{KeyId: key}
	for _, v := range versions {
		place := seal.ValueContext{Cluster: ring.ClusterID(), Record: v.Record, RequestID: v.RequestID}
		wrapped, err := ring.Rewrap(place, v.Sealed)
		if err != nil {
			failed++
			continue
		}
		op.Items = append(op.Items, &fsmpb.Rewrap{Record: v.Record, Version: v.Version, Digest: v.Digest, Wrapped: wrapped})
	}
	return op, failed
}

// throttle waits, so that the work keeps to the rate of the cluster's settings and takes at most
// half of the time.
func (r Rewrap) throttle(ctx context.Context, versions int, took time.Duration) error {
	rate := r.Store.State().Settings.GetRewrapPerSecond()
	sleep.For(ctx, max(took, time.Duration(versions)*time.Second/time.Duration(max(rate, 1))-took))
	return ctx.Err()
}

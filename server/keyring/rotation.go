package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// maxReports is how many keys one access reports.
const maxReports = 16

// Rotation replaces the cluster's keys. An operator adds a key to the log; the leader makes
// it; every node fetches it, and reports in the log that it is on its disk; once all have it
// the leader activates it, and every node seals with it from then on. The log's state tells
// which step is next, so a step that was cut off is simply done again.
type Rotation struct{ Config }

// Run brings this node's keyring in line with the log until ctx ends.
func (r Rotation) Run(ctx context.Context) {
	r.repeat(ctx, "a keyring key is not installed on this node yet; will retry", r.Store.Changed, r.followLog)
}

func (r Rotation) followLog(ctx context.Context) error {
	if !r.isMember() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	var held []*fsmpb.KeyReport
	var errs []error
	for _, k := range r.Store.State().Keys.GetKeys() {
		holds, err := r.followKey(ctx, k)
		errs = append(errs, err)
		if holds && !slices.Contains(k.GetHolders(), r.NodeID) && len(held) < maxReports {
			held = append(held, &fsmpb.KeyReport{Kind: k.GetKind(), KeyId: k.GetId(), Fingerprint: k.GetFingerprint()})
		}
	}
	if len(held) > 0 {
		errs = append(errs, r.Record(ctx, keysHeld(held...)))
	}
	return errors.Join(errs...)
}

// followKey does the next step for one key. It reports whether the key that the log has is
// on this node's disk.
func (r Rotation) followKey(ctx context.Context, k *fsmpb.Key) (held bool, err error) {
	kind, id, ring := fsm.SealKind(k.GetKind()), k.GetId(), r.Keys.Ring()
	switch {
	case k.GetState() == fsmpb.Key_STATE_ABANDONED:
		return false, r.dropKey(kind, id)
	case len(k.GetFingerprint()) == 0: // nobody has made it yet
		if !r.Replica.Leads() {
			return false, nil
		}
		return false, r.makeKey(ctx, k)
	case !ring.Has(kind, id):
		if err := r.fetchKey(ctx, k); err != nil {
			return false, err
		}
	}
	// What seals never goes back to an older key.
	if k.GetState() == fsmpb.Key_STATE_ACTIVE && kind != seal.SigningKey && addedBefore(r.Store.State().Keys.GetKeys(), ring.Active(kind), k) {
		if err := r.Keys.change(func(ring *seal.Keyring) error { return ring.Activate(kind, id) }); err != nil {
			return true, fmt.Errorf("activate key: %w", err)
		}
		r.Logger.Info("new encryption key is active", "kind", kind)
	}
	st := r.Store.State()
	if k.GetState() == fsmpb.Key_STATE_PENDING && r.Replica.Leads() && !st.ActivatedByOperator(k.GetKind()) && len(st.MembersNotIn(k.GetHolders())) == 0 {
		activate := &fsmpb.KeyActivate{Kind: k.GetKind(), KeyId: id}
		return true, r.recordStep(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeyActivate{KeyActivate: activate}})
	}
	return true, nil
}

// addedBefore reports whether the key with this id is older than another one of its kind.
// A key that the store does not know is newer: after a crash the store may be behind the
// keyring for a moment.
func addedBefore(keys []*fsmpb.Key, id uint32, other *fsmpb.Key) bool {
	for _, k := range keys { // in the order in which they were added
		if k.GetKind() != other.GetKind() {
			continue
		}
		switch k.GetId() {
		case other.GetId():
			return false
		case id:
			return true
		}
	}
	return false
}

// makeKey makes a key and proposes its fingerprint. It stays a candidate until the log has
// taken that fingerprint: another leader may have proposed one at the same time.
func (r Rotation) makeKey(ctx context.Context, k *fsmpb.Key) error {
	kind, id := fsm.SealKind(k.GetKind()), k.GetId()
	fingerprint, made := r.Keys.Ring().CandidateFingerprint(kind, id)
	if !made {
		if err := r.Keys.change(func(ring *seal.Keyring) error { return ring.NewCandidate(kind, id) }); err != nil {
			return fmt.Errorf("create key: %w", err)
		}
		fingerprint, _ = r.Keys.Ring().CandidateFingerprint(kind, id)
	}
	return r.recordStep(ctx, keysHeld(&fsmpb.KeyReport{Kind: k.GetKind(), KeyId: id, Fingerprint: fingerprint[:]}))
}

func keysHeld(keys ...*fsmpb.KeyReport) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_KeyDurable{KeyDurable: &fsmpb.KeyDurable{Keys: keys}}}
}

// fetchKey gets the key that the log has: it is this node's own candidate, or comes from a
// member that holds it.
func (r Rotation) fetchKey(ctx context.Context, k *fsmpb.Key) error {
	kind, id, want := fsm.SealKind(k.GetKind()), k.GetId(), [32]byte(k.GetFingerprint())
	if got, ok := r.Keys.Ring().CandidateFingerprint(kind, id); ok && got == want {
		return r.Keys.change(func(ring *seal.Keyring) error { return ring.Promote(kind, id) })
	}
	errs := []error{errors.New("no member that holds the key is reachable")}
	for _, srv := range r.Replica.Servers() {
		if srv.GetId() == r.NodeID || !slices.Contains(k.GetHolders(), srv.GetId()) {
			continue
		}
		exported, err := r.Peers.Key(ctx, srv.GetId(), srv.GetAddress(), string(kind), id)
		if err == nil {
			err = r.Keys.change(func(ring *seal.Keyring) error {
				if err := ring.Drop(kind, id); err != nil { // a candidate that the log did not take
					return err
				}
				return ring.ImportKey(kind, id, exported, want)
			})
			clear(exported)
		}
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("get key: %w", errors.Join(errs...))
}

func (r Rotation) dropKey(kind seal.KeyKind, id uint32) error {
	_, candidate := r.Keys.Ring().CandidateFingerprint(kind, id)
	if !candidate && !r.Keys.Ring().Has(kind, id) {
		return nil
	}
	return r.Keys.change(func(ring *seal.Keyring) error { return ring.Drop(kind, id) })
}

package api

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// KeysStatus lists the keys of the keyring, as the log knows them. For storage keys that were replaced
// it asks every member how much of its disk is still sealed with them.
func (c *clusterService) KeysStatus(ctx context.Context, _ *hexrv1.KeysStatusRequest) (*hexrv1.KeysStatusResponse, error) {
	// What is published depends on this node's state: a follower that lags would still publish a key that was just retired.
	r, _, err := c.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeysGet{KeysGet: &fsmpb.KeysGet{}}})
	if err != nil {
		return nil, err
	}
	set := r.GetKeySet()
	uses := map[uint32][]*hexrv1.KeyUse{}
	if slices.ContainsFunc(set.GetKeys(), replacedStorage) {
		uses = c.backend.KeyUses(ctx)
	}
	resp := &hexrv1.KeysStatusResponse{}
	for _, k := range set.GetKeys() {
		key := c.keyInfo(k)
		if k.GetKind() == fsmpb.Key_KIND_VALUE {
			key.Versions = fsm.VersionsUnder(k.GetId(), set.GetUses())
		}
		if replacedStorage(k) {
			key.Nodes = append(slices.Clone(uses[k.GetId()]), uses[0]...)
			slices.SortFunc(key.Nodes, func(a, b *hexrv1.KeyUse) int { return strings.Compare(a.GetNode(), b.GetNode()) })
		}
		resp.Keys = append(resp.Keys, key)
	}
	return resp, nil
}

func replacedStorage(k *fsmpb.Key) bool {
	return k.GetKind() == fsmpb.Key_KIND_STORAGE && k.GetState() == fsmpb.Key_STATE_REPLACED
}

// keyInfo converts a key for the API. It adds the members that still lack a pending key, and the JWK of a published signing key.
func (c *clusterService) keyInfo(k *fsmpb.Key) *hexrv1.Key {
	st := c.replica.state()
	key := &hexrv1.Key{
		Kind: string(fsm.SealKind(k.GetKind())), Id: fmt.Sprintf("%08x", k.GetId()),
		State:     strings.ToLower(strings.TrimPrefix(k.GetState().String(), "STATE_")),
		CreatedAt: timestamp(k.GetCreatedAt()), ActivatedAt: timestamp(k.GetActivatedAt()), RetiredAt: timestamp(k.GetRetiredAt()),
		HeldBy: k.GetHolders(),
	}
	if st.Published(k) {
		key.Jwk, _ = c.replica.Keys().PublicJWK(k.GetId()) // without the key yet, another node is to be asked
	}
	if k.GetState() == fsmpb.Key_STATE_PENDING {
		key.WaitingFor = st.MembersNotIn(k.GetHolders())
	}
	return key
}

// RotateKeys begins to replace the keys of a kind, or of both kinds. The log gets only the new keys'
// ids; the leader makes the keys.
func (c *clusterService) RotateKeys(ctx context.Context, req *hexrv1.RotateKeysRequest) (*hexrv1.RotateKeysResponse, error) {
	kinds := []seal.KeyKind{seal.KeyKind(req.GetKind())}
	if req.GetKind() == "both" {
		kinds = []seal.KeyKind{seal.ValueKey, seal.StorageKey}
	}
	add := &fsmpb.KeyAdd{}
	for _, kind := range kinds {
		add.Keys = append(add.Keys, &fsmpb.NewKey{Kind: fsm.KeyKind(kind), KeyId: newKeyID()})
	}
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeyAdd{KeyAdd: add}})
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.RotateKeysResponse{}
	for _, k := range r.GetKeySet().GetKeys() {
		resp.Keys = append(resp.Keys, c.keyInfo(k))
	}
	return resp, nil
}

// ActivateKey schedules a new signing key. The first one needs nobody: it signs once all members have it.
func (c *clusterService) ActivateKey(ctx context.Context, req *hexrv1.ActivateKeyRequest) (*hexrv1.ActivateKeyResponse, error) {
	id, err := strconv.ParseUint(req.GetId(), 16, 32)
	if err != nil || id == 0 {
		return nil, invalid("id: use the key ID shown by `hexrd keys status`")
	}
	r, _, err := c.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_KeyActivate{KeyActivate: &fsmpb.KeyActivate{
		Kind: fsmpb.Key_KIND_SIGNING, KeyId: uint32(id), Now: req.GetNow(),
	}}})
	if err != nil {
		return nil, err
	}
	return &hexrv1.ActivateKeyResponse{Key: c.keyInfo(r.GetKeySet().GetKeys()[0])}, nil
}

func newKeyID() uint32 {
	var b [4]byte
	for binary.BigEndian.Uint32(b[:]) == 0 {
		rand.Read(b[:])
	}
	return binary.BigEndian.Uint32(b[:])
}

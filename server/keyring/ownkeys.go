package keyring

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io/fs"

	"github.com/hexrdev/hexrd/seal"
)

// OwnKeys are the keys that a node shares with no other. It has them before it belongs to a cluster.
type OwnKeys struct {
	Node  *seal.NodeKey
	Audit ed25519.PrivateKey
}

// OpenOwnKeys opens the keys of a node that has a cluster. It fails if one is missing.
func OpenOwnKeys(ctx context.Context, f NodeKeyFile, unsealers []string, nodeID string) (k OwnKeys, err error) {
	if k.Node, err = f.Open(ctx, unsealers); err != nil {
		return OwnKeys{}, err
	}
	k.Audit, err = openAuditKey(f.Dir, k.Node, nodeID)
	return k, err
}

// MakeOwnKeys makes the keys of a new node, or opens them if they exist. The caller has locked the directory, so that no other
// process makes them too.
func MakeOwnKeys(ctx context.Context, f NodeKeyFile, unsealers []string, nodeID string) (k OwnKeys, err error) {
	nodeKey := f.Create
	if f.Exists() {
		nodeKey = f.Open
	}
	if k.Node, err = nodeKey(ctx, unsealers); err != nil {
		return OwnKeys{}, err
	}
	if k.Audit, err = openAuditKey(f.Dir, k.Node, nodeID); errors.Is(err, fs.ErrNotExist) { // also after a crash between the two keys
		k.Audit, err = makeAuditKey(f.Dir, k.Node, nodeID)
	}
	return k, err
}

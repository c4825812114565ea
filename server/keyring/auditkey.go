package keyring

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/seal"
)

// AuditKeyName is the file in a node's data directory.
const AuditKeyName = "audit-key"

// openAuditKey returns this node's own Ed25519 key, which signs checkpoints of the audit. It is
// made at the first start and kept in the data directory, sealed and bound to the node's ID.
func openAuditKey(dir string, key *seal.NodeKey, nodeID string) (ed25519.PrivateKey, error) {
	file := filepath.Join(dir, AuditKeyName)
	seed, err := key.LoadSealed(file, auditKeyAD(nodeID))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the audit key is missing: %w. The other nodes know this disk by that key: put the file back, or "+node.ComeBack, err)
	}
	if err != nil {
		return nil, fmt.Errorf("open audit key %s: %w. The certificate is for node %s: if the data directory belongs to another node, correct one of them; otherwise "+
			node.ComeBack, file, err, nodeID)
	}
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("audit key %s is damaged", file)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

func makeAuditKey(dir string, key *seal.NodeKey, nodeID string) (ed25519.PrivateKey, error) {
	_, auditKey, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, fmt.Errorf("create audit key: %w", err)
	}
	return auditKey, saveAuditKey(dir, key, nodeID, auditKey)
}

func saveAuditKey(dir string, key *seal.NodeKey, nodeID string, auditKey ed25519.PrivateKey) error {
	if err := key.SaveSealed(filepath.Join(dir, AuditKeyName), auditKeyAD(nodeID), auditKey.Seed()); err != nil {
		return fmt.Errorf("save audit key: %w", err)
	}
	return nil
}

func auditKeyAD(nodeID string) []byte { return []byte("hexrd audit key 1 " + nodeID) }

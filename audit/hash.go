package audit

import (
	"crypto/sha256"

	"github.com/transparency-dev/merkle/rfc6962"
)

// Entry is what the tree holds of a row: SHA-256 of its encoding. Entries can be public: nobody can guess
// a row from its entry, since each row has a random salt.
func Entry(encoded []byte) [32]byte { return sha256.Sum256(encoded) }

// LeafHash is SHA-256(0x00 || entry), RFC 6962 section 2.1.
func LeafHash(entry [32]byte) [32]byte { return hashNode(rfc6962.RFC6962LeafHashPrefix, entry[:], nil) }

// hashChildren is SHA-256(0x01 || left || right).
func hashChildren(left, right []byte) []byte {
	hash := hashNode(rfc6962.RFC6962NodeHashPrefix, left, right)
	return hash[:]
}

// hashNode gives the same hashes as rfc6962.DefaultHasher, which allocates a new SHA-256 state for each.
func hashNode(prefix byte, left, right []byte) [32]byte {
	in := append(make([]byte, 0, 1+2*sha256.Size), prefix)
	return sha256.Sum256(append(append(in, left...), right...))
}

package audit

import (
	"crypto/sha256"

	"github.com/transparency-dev/merkle/rfc6962"
)

// Entry is what the tree holds of a row: SHA-256 of its encoding. Entries can be public: nobody can guess
// a row from its entry, since each row has a random salt.
func Entry(encoded []byte) [32]byte { return sha256.Sum256(encoded) }

// LeafHash is SHA-256(0x00 || entry), RFC 6962 section 2.1.
func LeafHash(entry [32]byte) [32]byte { return [32]byte(rfc6962.DefaultHasher.HashLeaf(entry[:])) }

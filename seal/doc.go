// Package seal holds the keys: the keyring, envelope encryption of values,
// sealing of everything that hexrd stores, opaque index keys, a node's own key and
// the wrappers that protect it at rest, and Plaintext, the one type that values live in.
//
// DESIGN.md beside this file says which key protects what, and why.
package seal

import (
	"errors"
	"fmt"
)

var (
	// ErrCorrupt: what was to be opened was altered, or belongs elsewhere (another
	// cluster, record, row or request).
	ErrCorrupt = errors.New("sealed data is corrupt or misplaced")
	// ErrNoKey: it was sealed with a key that this keyring lacks. It is ErrCorrupt,
	// too: nobody can tell it from what was altered.
	ErrNoKey = fmt.Errorf("%w, or sealed with a key that is not in the keyring", ErrCorrupt)
	// ErrFormat: it has a format that this version does not know.
	ErrFormat = errors.New("sealed data has an unknown format: a newer hexrd wrote it")
	// ErrTooLarge: the plaintext is beyond what is sealed at once.
	ErrTooLarge = errors.New("too large to seal")
	// ErrWrongWrapper: the wrapper does not open this node's key.
	ErrWrongWrapper = errors.New("it cannot unseal this node's key: use the unsealer that the node was created with")
	// ErrWrongNodeKey: a file is sealed with another node key, or was altered.
	ErrWrongNodeKey = errors.New("this node's key cannot decrypt it: it is damaged, or belongs to another node")
	// ErrWrongCluster: a keyring is of another cluster.
	ErrWrongCluster = errors.New("the keyring belongs to another cluster")
)

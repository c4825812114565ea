package seal

import (
	"fmt"
)

// keyringAD binds a sealed keyring to its use.
const keyringAD = "hexrd keyring"

// SaveKeyring writes the keyring under the node's key, 0600. A crash leaves the old file or the
// new one; it is durable when SaveKeyring returns.
func SaveKeyring(file string, key *NodeKey, k *Keyring) error {
	clear, err := k.marshal(true)
	if err != nil {
		return err
	}
	return key.SaveSealed(file, []byte(keyringAD), clear)
}

// LoadKeyring reads what SaveKeyring wrote. ErrWrongNodeKey when another key sealed it.
func LoadKeyring(file string, key *NodeKey) (*Keyring, error) {
	clear, err := key.LoadSealed(file, []byte(keyringAD))
	if err != nil {
		return nil, fmt.Errorf("keyring file %s: %w", file, err)
	}
	return ImportKeyring(clear)
}

package seal

import (
	"fmt"
	"os"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal/sealpb"
)

// keyringAD binds a sealed keyring to its use.
func keyringAD(clusterID []byte) []byte { return append([]byte("hexrd keyring 1 "), clusterID...) }

// SaveKeyring writes the keyring under the node's key, 0600. A crash leaves the old file or the
// new one; it is durable when SaveKeyring returns.
func SaveKeyring(file string, key *NodeKey, k *Keyring) error {
	clear, err := k.marshal(true)
	if err != nil {
		return err
	}
	id := k.ClusterID()
	sealed, err := key.Seal(clear, keyringAD(id[:]))
	if err != nil {
		return fmt.Errorf("seal keyring: %w", err)
	}
	data, err := proto.Marshal(&sealpb.KeyringFile{Format: keyringFormat, ClusterId: id[:], Sealed: sealed})
	if err != nil {
		return err
	}
	return durable.WriteFile(file, data)
}

// LoadKeyring reads what SaveKeyring wrote. ErrWrongNodeKey when another key sealed it.
func LoadKeyring(file string, key *NodeKey) (*Keyring, error) {
	data, err := readAtMost(file, maxKeyring)
	if err != nil {
		return nil, err
	}
	pb, err := decodeKeyringFile(data)
	if err != nil {
		return nil, fmt.Errorf("keyring file %s: %w", file, err)
	}
	clear, err := key.Open(pb.GetSealed(), keyringAD(pb.GetClusterId()))
	if err != nil {
		return nil, fmt.Errorf("keyring file %s: %w", file, err)
	}
	return ImportKeyring(clear)
}

func decodeKeyringFile(data []byte) (*sealpb.KeyringFile, error) {
	var pb sealpb.KeyringFile
	if err := proto.Unmarshal(data, &pb); err != nil {
		return nil, ErrCorrupt
	}
	if pb.GetFormat() != keyringFormat {
		return nil, ErrFormat
	}
	if len(pb.GetClusterId()) != 16 {
		return nil, ErrCorrupt
	}
	return &pb, nil
}

func readAtMost(file string, most int64) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > most {
		return nil, fmt.Errorf("%w: %s is too large", ErrCorrupt, file)
	}
	return os.ReadFile(file)
}

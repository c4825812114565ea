package store

import (
	"errors"
	"fmt"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/seal"
)

// rowFormat numbers the way in which a row is sealed.
const rowFormat = 1

// codec seals rows: a row opens only in its cluster, under its key.
type codec struct {
	keys   *seal.Keyring
	prefix []byte
	packer rowPacker
}

func newCodec(keys *seal.Keyring) codec {
	id := keys.ClusterID()
	return codec{keys, append([]byte{'r', 'o', 'w', rowFormat}, id[:]...), newRowPacker()}
}

func (c codec) ad(key []byte) []byte {
	ad := make([]byte, 0, len(c.prefix)+len(key))
	return append(append(ad, c.prefix...), key...)
}

func (c codec) seal(key, plaintext []byte) ([]byte, error) {
	return c.keys.SealRow(c.ad(key), plaintext)
}

func (c codec) open(key, sealed []byte) ([]byte, error) {
	plaintext, err := c.keys.OpenRow(c.ad(key), sealed)
	if errors.Is(err, seal.ErrFormat) {
		return nil, fmt.Errorf("row: %w", fsm.ErrUnknownFormat)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: a row cannot be decrypted", fsm.ErrCorrupt)
	}
	return plaintext, nil
}

package store

import (
	"fmt"

	"github.com/klauspost/compress/zstd"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/store/storepb"
)

// maxBlock is more than the 256 largest audit rows take, in bytes.
const maxBlock = 4 << 20

// rowPacker compresses the audit rows of a full block together, since they repeat the same names. It is safe for
// concurrent use.
type rowPacker struct {
	zip   *zstd.Encoder
	unzip *zstd.Decoder
}

func newRowPacker() rowPacker {
	// Wrong options are their only errors.
	zip, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	unzip, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(maxBlock))
	return rowPacker{zip, unzip}
}

func (p rowPacker) pack(rows [][]byte) *storepb.RowBlock {
	plain, _ := deterministic.Marshal(&storepb.RowBlock{Rows: rows}) // bytes always encode
	return &storepb.RowBlock{Packed: p.zip.EncodeAll(plain, nil)}
}

// rowsOf a block, packed or not.
func (p rowPacker) rowsOf(block *storepb.RowBlock) ([][]byte, error) {
	if len(block.GetPacked()) == 0 {
		return block.GetRows(), nil
	}
	plain, err := p.unzip.DecodeAll(block.GetPacked(), nil)
	if err != nil {
		return nil, fmt.Errorf("%w: a block of audit rows cannot be unpacked", fsm.ErrCorrupt)
	}
	var inside storepb.RowBlock
	err = decode(plain, &inside)
	return inside.GetRows(), err
}

package store

import (
	"fmt"

	"github.com/klauspost/compress/zstd"

	"github.com/hexrdev/hexrd/audit"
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

// openBlock collects audit rows until they fill a block. Each block reuses the buffers of the one before, so what the methods
// return is valid only until the next pack.
type openBlock struct {
	rows                   [][]byte
	encoded, plain, packed []byte
}

// add appends a row, and returns its encoding.
func (b *openBlock) add(row *audit.Row) ([]byte, error) {
	all, err := audit.AppendRow(b.encoded, row)
	if err != nil {
		return nil, err
	}
	added := all[len(b.encoded):]
	b.rows, b.encoded = append(b.rows, added), all
	return added, nil
}

// pack compresses the rows, and starts the next block.
func (b *openBlock) pack(p rowPacker) *storepb.RowBlock {
	b.plain, _ = deterministic.MarshalAppend(b.plain[:0], &storepb.RowBlock{Rows: b.rows}) // bytes always encode
	b.packed = p.zip.EncodeAll(b.plain, b.packed[:0])
	b.rows, b.encoded = b.rows[:0], b.encoded[:0]
	return &storepb.RowBlock{Packed: b.packed}
}

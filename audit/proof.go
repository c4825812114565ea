package audit

import (
	"fmt"

	"github.com/transparency-dev/formats/proof"
)

// Proof shows that a row is in the audit, to anybody who has the log's public key.
type Proof struct {
	Row        []byte   // encoded
	Hashes     [][]byte // from the row's leaf to the root
	Checkpoint []byte   // signed
}

// Marshal writes the proof as C2SP tlog-proof, with the row as its extra data.
func (p Proof) Marshal() ([]byte, error) {
	row, err := DecodeRow(p.Row)
	if err != nil {
		return nil, err
	}
	out := proof.TLogProof{Index: row.Index, Checkpoint: p.Checkpoint, ExtraData: p.Row}
	for _, h := range p.Hashes {
		if len(h) != 32 {
			return nil, fmt.Errorf("%w: a hash has the wrong length", ErrProof)
		}
		out.Hashes = append(out.Hashes, [32]byte(h))
	}
	return out.Marshal(), nil
}

// VerifyProof checks a proof with the log's key (LogKey), and that the witnesses signed. It returns the row, and the
// checkpoint that has it. ErrCheckpoint, ErrMismatch, ErrRow or ErrProof say what does not hold.
func VerifyProof(text []byte, key string, witnesses Witnesses) (Row, Checkpoint, error) {
	var p proof.TLogProof
	if len(text) > 2*maxCheckpoint {
		return Row{}, Checkpoint{}, ErrProof
	}
	if err := p.Unmarshal(text); err != nil {
		return Row{}, Checkpoint{}, fmt.Errorf("%w: %w", ErrProof, err)
	}
	c, err := OpenCheckpoint(p.Checkpoint, key)
	if err == nil {
		err = witnesses.Check(p.Checkpoint)
	}
	if err != nil {
		return Row{}, Checkpoint{}, err
	}
	hashes := make([][]byte, len(p.Hashes))
	for i := range p.Hashes {
		hashes[i] = p.Hashes[i][:]
	}
	if err := VerifyInclusion(p.Index, c.Size, LeafHash(Entry(p.ExtraData)), hashes, c.Root); err != nil {
		return Row{}, Checkpoint{}, err
	}
	row, err := DecodeRow(p.ExtraData)
	if err == nil && row.Index != p.Index {
		err = fmt.Errorf("%w: found row %d instead of row %d", ErrMismatch, row.Index, p.Index)
	}
	return row, c, err
}

package audit

import (
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/transparency-dev/formats/log"
)

const (
	originPrefix  = "hexrd/"
	maxCheckpoint = 64 << 10
)

// Checkpoint is the root of a cluster's tree at one size. Its text is that of C2SP tlog-checkpoint.
type Checkpoint struct {
	Cluster [16]byte
	Size    uint64
	Root    [32]byte
}

// Origin names the log: hexrd/CLUSTER-ID.
func (c Checkpoint) Origin() string { return originPrefix + hex.EncodeToString(c.Cluster[:]) }

// Text is the body of a checkpoint: origin, size and root.
func (c Checkpoint) Text() string {
	return string(log.Checkpoint{Origin: c.Origin(), Size: c.Size, Hash: c.Root[:]}.Marshal())
}

// ParseCheckpoint reads a body, and nothing that Text would not write.
func ParseCheckpoint(text string) (Checkpoint, error) {
	var c Checkpoint
	var body log.Checkpoint
	if len(text) > maxCheckpoint {
		return c, ErrCheckpoint
	}
	if _, err := body.Unmarshal([]byte(text)); err != nil {
		return c, fmt.Errorf("%w: it needs the lines origin, size and root", ErrCheckpoint)
	}
	id, ok := strings.CutPrefix(body.Origin, originPrefix)
	cluster, err := hex.DecodeString(id)
	if !ok || err != nil || len(cluster) != len(c.Cluster) {
		return c, fmt.Errorf("%w: its origin is not a hexrd cluster", ErrCheckpoint)
	}
	if len(body.Hash) != len(c.Root) {
		return c, fmt.Errorf("%w: root", ErrCheckpoint)
	}
	c = Checkpoint{[16]byte(cluster), body.Size, [32]byte(body.Hash)}
	if c.Text() != text {
		return Checkpoint{}, fmt.Errorf("%w: not in its canonical form", ErrCheckpoint)
	}
	return c, nil
}

// ReadCheckpoint reads what a signed note says, without looking at who signed.
func ReadCheckpoint(signed []byte) (Checkpoint, error) {
	if len(signed) > maxCheckpoint {
		return Checkpoint{}, ErrCheckpoint
	}
	text, _, ok := strings.Cut(string(signed), "\n\n")
	if !ok {
		return Checkpoint{}, fmt.Errorf("%w: it is not signed", ErrCheckpoint)
	}
	return ParseCheckpoint(text + "\n")
}

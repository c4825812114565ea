package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
)

const (
	endFile   = "end"
	endFormat = 1
)

// logEnd is a file beside the log that records how far the log reaches. raft-wal takes damage at the
// end of a log for a write that a crash cut short, and goes on before it: entries that this node has
// acknowledged would be lost without an error.
//
// The node writes the file after the entries are durable, so it never says more than is stored. The node acknowledges them
// only after that, so a kill leaves none unrecorded. A power cut may, since the node doesn't sync that write. Before the node
// cuts off the end of the log, it lowers the record and syncs it.
type logEnd struct{ file *os.File }

// openLogEnd compares the file with a log whose last index is last. It makes a file that is missing.
func openLogEnd(path string, last uint64) (*logEnd, error) {
	data, err := bounded.ReadFile(path, bounded.StateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = durable.WriteFile(path, encodeEnd(endFormat, last))
	case errors.Is(err, bounded.ErrTooLarge):
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	case err == nil:
		err = checkEnd(data, last)
	}
	if err != nil {
		return nil, fmt.Errorf("open the end-of-log record: %w", err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("open the end-of-log record: %w", err)
	}
	return &logEnd{file}, nil
}

// encodeEnd returns the file's content, all of it big-endian. It fits into a sector, because it is overwritten in place.
//
//	format (4 bytes) | index of the last entry, 0 for an empty log (8) | CRC-32C of both (4)
func encodeEnd(format uint32, last uint64) []byte {
	data := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, format), last)
	return binary.BigEndian.AppendUint32(data, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

// checkEnd returns ErrDamaged where more had been stored than a log up to last holds.
func checkEnd(data []byte, last uint64) error {
	var fields [12]byte
	copy(fields[:], data)
	format, stored := binary.BigEndian.Uint32(fields[:4]), binary.BigEndian.Uint64(fields[4:])
	switch {
	case !bytes.Equal(data, encodeEnd(format, stored)):
		return fmt.Errorf("%w: the end-of-log record is unreadable", ErrDamaged)
	case format != endFormat:
		return fmt.Errorf("format %d of the record of the raft log's end is unknown: run a newer hexrd", format)
	case stored > last:
		return fmt.Errorf("%w: it ends at entry %d, but entry %d had been stored", ErrDamaged, last, stored)
	}
	return nil
}

// checkEndFormat fails only if the file is intact and has another format.
func checkEndFormat(path string) error {
	data, _ := bounded.ReadFile(path, bounded.StateFile) // openLogEnd reports a failure
	if err := checkEnd(data, math.MaxUint64); !errors.Is(err, ErrDamaged) {
		return err
	}
	return nil
}

// lower records an earlier end durably.
func (e *logEnd) lower(last uint64) error { return errors.Join(e.write(last), e.file.Sync()) }

// write records an end without a sync, which is enough for a later one.
func (e *logEnd) write(last uint64) error {
	if _, err := e.file.WriteAt(encodeEnd(endFormat, last), 0); err != nil {
		return fmt.Errorf("write the raft end-of-log record: %w", err)
	}
	return nil
}

func (e *logEnd) close() error { return e.file.Close() }

package archive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/hexrdev/hexrd/audit"
)

const (
	checkpointFile = "checkpoint"
	witnessedFile  = "witnessed"
	progressFile   = "progress"
	readersFile    = "readers"
)

// Files that hold something of 256 rows each, beside the tiles of hashes.
const (
	entryBundles = "tile/entries/"
	rowBundles   = "rows/"
)

func tileFolder(level uint) string { return "tile/" + strconv.FormatUint(uint64(level), 10) + "/" }

// fileName is of the file of an index that has so many hashes, entries or rows.
func fileName(folder string, index uint64, width int) string {
	name := fmt.Sprintf("%03d", index%1000)
	for index >= 1000 {
		index /= 1000
		name = fmt.Sprintf("x%03d/%s", index%1000, name)
	}
	if width == audit.TileWidth {
		return folder + name
	}
	return folder + name + partial + strconv.Itoa(width)
}

// partial stands between the name of a file that is not full yet, and its width.
const partial = ".p/"

func packTile(hashes [][32]byte) []byte {
	out := make([]byte, 0, len(hashes)*32)
	for _, h := range hashes {
		out = append(out, h[:]...)
	}
	return out
}

func unpackTile(data []byte, width int) ([][32]byte, error) {
	if len(data) != width*32 {
		return nil, errors.New("a tile's length does not match its name")
	}
	hashes := make([][32]byte, width)
	for i := range hashes {
		copy(hashes[i][:], data[i*32:])
	}
	return hashes, nil
}

// appendItem adds an entry or a row to a bundle: its length in 16 bits, then itself.
func appendItem(bundle, item []byte) []byte {
	return append(binary.BigEndian.AppendUint16(bundle, uint16(len(item))), item...)
}

func unpackBundle(data []byte, width int) ([][]byte, error) {
	items := make([][]byte, 0, width)
	for len(data) >= 2 {
		n := int(binary.BigEndian.Uint16(data))
		if len(data) < 2+n {
			break
		}
		items, data = append(items, data[2:2+n]), data[2+n:]
	}
	if len(data) != 0 || len(items) != width {
		return nil, errors.New("it is damaged: a bundle's length does not match its name")
	}
	return items, nil
}

package archive

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/transparency-dev/merkle/rfc6962"

	"github.com/hexrdev/hexrd/audit"
)

// bundleFile is a file of rows or entries, not yet verified.
type bundleFile struct {
	folder string // rowBundles or entryBundles
	index  uint64
	width  int
	data   []byte
}

func (t tiles) readBundle(ctx context.Context, folder string, index uint64) (bundleFile, error) {
	data, width, err := readFile(ctx, t.folder, folder, index, audit.TileID{Index: index}.Width(t.size))
	return bundleFile{folder, index, width, data}, err
}

func (b bundleFile) name() string { return fileName(b.folder, b.index, b.width) }

// verify returns the rows or entries that these leaves prove. The file may have later ones too.
func (b bundleFile) verify(leaves [][32]byte) ([][]byte, error) {
	items, err := unpackBundle(b.data, b.width)
	if err != nil {
		return nil, inFile(b.name(), err)
	}
	for i, leaf := range leaves {
		if b.leafOf(items[i]) != leaf {
			return nil, inFile(b.name(), fmt.Errorf("%w: row %d of the archive was changed", audit.ErrMismatch, b.index*audit.TileWidth+uint64(i)))
		}
	}
	return items[:len(leaves)], nil
}

func (b bundleFile) leafOf(item []byte) [32]byte {
	if b.folder == rowBundles {
		return audit.LeafHash(audit.Entry(item))
	}
	return [32]byte(rfc6962.DefaultHasher.HashLeaf(item))
}

// provenLeaves returns the leaves of a bundle that lead to a checkpoint's root.
func (t tiles) provenLeaves(index uint64, c audit.Checkpoint) ([][32]byte, error) {
	id, used := audit.TileID{Index: index}, &usedTiles{tiles: t}
	leaves, err := used.Tile(id)
	if err != nil {
		return nil, err
	}
	// The proof of one leaf is made of all leaves of its tile, so it proves them all.
	first := index * audit.TileWidth
	proof, err := audit.InclusionProof(first, c.Size, used)
	if err != nil {
		return nil, err
	}
	if err := audit.VerifyInclusion(first, c.Size, leaves[0], proof, c.Root); err != nil {
		return nil, fmt.Errorf("one of the archive's files %s: %w", used, err)
	}
	return leaves[:id.Width(c.Size)], nil
}

// usedTiles lists the files that a proof has read. If the proof fails, one of them is wrong.
type usedTiles struct {
	tiles tiles
	files []string
}

func (u *usedTiles) Tile(id audit.TileID) ([][32]byte, error) {
	if name := fileName(tileFolder(id.Level), id.Index, id.Width(u.tiles.size)); !slices.Contains(u.files, name) {
		u.files = append(u.files, name)
	}
	return u.tiles.Tile(id)
}

func (u *usedTiles) String() string { return strings.Join(u.files, ", ") }

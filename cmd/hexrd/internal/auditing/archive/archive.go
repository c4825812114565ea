package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"sort"

	"filippo.io/age"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// Archive reads an archive, and trusts nothing in it but the log's signature. It shows the archive as it was when it was opened,
// even if the archiver keeps writing. Not safe for concurrent use.
type Archive struct {
	audit.Checkpoint
	Note      []byte     // the signed checkpoint
	Witnessed SignedNote // the newest one that witnesses signed, too: of the same tree, when it had fewer rows

	folder     *bucket.Folder
	identities []age.Identity
	tiles      tiles
}

// SignedNote is a checkpoint with its signatures. Its size is 0 if there is none.
type SignedNote struct {
	audit.Checkpoint
	Note []byte
}

// Open reads the checkpoint of an archive, which the log's key must have signed (audit.LogKey). identities open sealed
// rows.
func Open(ctx context.Context, f *bucket.Folder, key string, identities []age.Identity) (*Archive, error) {
	cosigned, err := f.Get(ctx, witnessedFile) // first, so that it is no newer than the checkpoint
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	note, err := f.Get(ctx, checkpointFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("no archive found: its file `checkpoint` is missing. Restore that file, or create an archive with `hexrd audit archive --to PLACE`")
	}
	if err != nil {
		return nil, err
	}
	c, err := audit.OpenCheckpoint(note, key)
	if err != nil {
		return nil, inFile(checkpointFile, err)
	}
	t, err := readTiles(ctx, f, c.Size)
	if err != nil {
		return nil, err
	}
	witnessed, err := t.witnessed(cosigned, key)
	return &Archive{c, note, witnessed, f, identities, t}, err
}

// OnlyWitnessed returns the archive up to the last row that the witnesses signed. Whoever has the log's key could have rewritten
// the rows after that one.
func (a *Archive) OnlyWitnessed(witnesses audit.Witnesses) (*Archive, error) {
	if a.Witnessed.Note == nil {
		return nil, errors.New("the archive has no witnessed checkpoint: run `hexrd audit witness`, then `hexrd audit archive`")
	}
	if err := witnesses.Check(a.Witnessed.Note); err != nil {
		return nil, fmt.Errorf("the archive's latest witnessed checkpoint: %w", err)
	}
	part := *a
	part.Checkpoint, part.Note = a.Witnessed.Checkpoint, a.Witnessed.Note
	return &part, nil
}

// tiles reads the tree of an archive, at one size.
type tiles struct {
	ctx    context.Context // of the archive's reader: audit.TileReader has none
	folder *bucket.Folder
	size   uint64
	read   *lru.Cache[audit.TileID, [][32]byte]
}

const tilesKept = 64 // of 8 KiB; a proof takes two of each level

func readTiles(ctx context.Context, f *bucket.Folder, size uint64) (tiles, error) {
	read, err := lru.New[audit.TileID, [][32]byte](tilesKept)
	return tiles{ctx, f, size, read}, err
}

func (t tiles) Tile(id audit.TileID) ([][32]byte, error) {
	if hashes, ok := t.read.Get(id); ok {
		return hashes, nil
	}
	width := id.Width(t.size)
	data, stored, err := readFile(t.ctx, t.folder, tileFolder(id.Level), id.Index, width)
	if err != nil {
		return nil, err
	}
	hashes, err := unpackTile(data, stored)
	if err != nil {
		return nil, inFile(fileName(tileFolder(id.Level), id.Index, stored), err)
	}
	t.read.Add(id, hashes[:width])
	return hashes[:width], nil
}

// readFile reads a tile or bundle of at least that width, and returns the width that it has. The archiver deletes a
// partial file once it has written the full one, which begins with the same hashes or rows.
func readFile(ctx context.Context, f *bucket.Folder, folder string, index uint64, width int) (data []byte, stored int, err error) {
	name := fileName(folder, index, width)
	data, err = f.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) && width < audit.TileWidth {
		width = audit.TileWidth
		data, err = f.Get(ctx, fileName(folder, index, width))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fs.ErrNotExist // without the name of a full file that may never have existed
	}
	return data, width, inFile(name, err)
}

// inFile names the file that an error is about. It returns nil if err is nil.
func inFile(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the archive's file %s: %w", name, err)
}

// witnessed verifies the archive's witnessed checkpoint; note is nil if there is none. The log must have signed it, and the
// archive's tree must have had the same root at that size.
func (t tiles) witnessed(note []byte, key string) (s SignedNote, err error) {
	if note == nil {
		return s, nil
	}
	s.Note = note
	if s.Checkpoint, err = audit.OpenCheckpoint(s.Note, key); err != nil {
		return s, inFile(witnessedFile, err)
	}
	if s.Size > t.size {
		return s, fmt.Errorf("%w: witnesses signed %d rows, but the archive has %d: find out who put an older checkpoint there",
			audit.ErrMismatch, s.Size, t.size)
	}
	used := &usedTiles{tiles: t}
	root, err := audit.RootAt(s.Size, used)
	if err == nil && root != s.Root {
		err = fmt.Errorf("%w: the history that witnesses signed differs from the archive, in one of %s", audit.ErrMismatch, used)
	}
	return s, err
}

// bundle reads the 256 rows of an index. The checkpoint proves them.
func (a *Archive) bundle(ctx context.Context, index uint64) ([][]byte, error) {
	leaves, err := a.tiles.within(ctx).provenLeaves(index, a.Checkpoint)
	if err != nil {
		return nil, err
	}
	b, err := a.tiles.readBundle(ctx, rowBundles, index)
	if err != nil {
		return nil, err
	}
	if b.data, err = openRows(b.data, a.identities); err != nil {
		return nil, inFile(b.name(), err)
	}
	return b.verify(leaves)
}

// VerifyEntries checks the bundles that only other tools and `--from` read, from the one that has the row first.
func (a *Archive) VerifyEntries(ctx context.Context, first uint64) error {
	for _, err := range a.readAhead(ctx, first/audit.TileWidth, a.entries) {
		if err != nil {
			return err
		}
	}
	return nil
}

// entries reads the 256 entries of an index. The checkpoint proves them.
func (a *Archive) entries(ctx context.Context, index uint64) ([][]byte, error) {
	leaves, err := a.tiles.within(ctx).provenLeaves(index, a.Checkpoint)
	if err != nil {
		return nil, err
	}
	b, err := a.tiles.readBundle(ctx, entryBundles, index)
	if err != nil {
		return nil, err
	}
	return b.verify(leaves)
}

// Prove returns a row with its proof: from what witnesses signed, if that has the row.
func (a *Archive) Prove(ctx context.Context, index uint64) (audit.Proof, error) {
	if index >= a.Size {
		return audit.Proof{}, fmt.Errorf("the archive has only the rows before %d", a.Size)
	}
	rows, err := a.bundle(ctx, index/audit.TileWidth)
	if err != nil {
		return audit.Proof{}, err
	}
	signed := SignedNote{a.Checkpoint, a.Note}
	if index < a.Witnessed.Size {
		signed = a.Witnessed
	}
	p := audit.Proof{Row: rows[index%audit.TileWidth], Checkpoint: signed.Note}
	p.Hashes, err = audit.InclusionProof(index, signed.Size, a.tiles)
	return p, err
}

// Rows iterates over the rows that a query selects, oldest first.
func (a *Archive) Rows(ctx context.Context, q audit.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		first, err := a.firstBundle(ctx, q.Since)
		if err != nil {
			yield(nil, err)
			return
		}
		for rows, err := range a.readAhead(ctx, first, a.bundle) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, encoded := range rows {
				row, err := audit.DecodeRow(encoded)
				switch {
				case err == nil && q.Until > 0 && row.Time >= q.Until:
					return
				case err == nil && (row.Time < q.Since || !q.Selects(&row)):
					continue
				}
				if !yield(encoded, err) || err != nil {
					return
				}
			}
		}
	}
}

// LastRow returns the newest row.
func (a *Archive) LastRow(ctx context.Context) (audit.Row, error) {
	if a.Size == 0 {
		return audit.Row{}, errors.New("the archive has no rows yet: run `hexrd audit archive`")
	}
	rows, err := a.bundle(ctx, (a.Size-1)/audit.TileWidth)
	if err != nil {
		return audit.Row{}, err
	}
	return audit.DecodeRow(rows[len(rows)-1])
}

// firstBundle finds the last bundle that begins before a time, or else the first one.
func (a *Archive) firstBundle(ctx context.Context, since int64) (uint64, error) {
	if since == 0 || a.Size == 0 {
		return 0, nil
	}
	var failed error
	later := sort.Search(int((a.Size+audit.TileWidth-1)/audit.TileWidth), func(i int) bool {
		rows, err := a.bundle(ctx, uint64(i))
		if err != nil {
			failed = err
			return true
		}
		row, err := audit.DecodeRow(rows[0])
		failed = errors.Join(failed, err)
		return err != nil || row.Time >= since
	})
	return uint64(max(later, 1) - 1), failed
}

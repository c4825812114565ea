package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

const (
	stepBytes = 16 << 20 // of rows that are written together, before the progress is
	writers   = 16       // files at a time
)

// errOtherHistory is of an archive that has rows which the cluster lost, or never had.
var errOtherHistory = errors.New("the cluster's audit log does not extend this archive: the archive belongs to another cluster, or predates a recovery or restore. Keep it, because it has rows that exist nowhere else, and start a new archive with --from pointing to it")

// Options of an archive.
type Options struct {
	Readers []string       // age public keys that the rows are sealed for; none: they are in clear
	From    *bucket.Folder // an archive that a new one begins with, as far as the cluster still has its rows; nil: none
	Log     *slog.Logger   // nil: slog.Default

	step int // what stepBytes is in a test; 0: the same
}

// Write copies the audit rows that the archive lacks, up to a fresh checkpoint, and tells the cluster how many rows are archived.
// It verifies the rows against that checkpoint, which it stores last. If it is killed, the next run resumes close to where it
// stopped.
func Write(ctx context.Context, c *client.Client, f *bucket.Folder, o Options) (audit.Checkpoint, error) {
	if err := requireAuditor(ctx, c); err != nil {
		return audit.Checkpoint{}, err
	}
	signed, err := c.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{})
	if err != nil {
		return audit.Checkpoint{}, err
	}
	to, err := audit.OpenCheckpoint([]byte(signed.GetCheckpoint()), signed.GetKey())
	if err != nil {
		return to, err
	}
	o.Log = cmp.Or(o.Log, slog.Default())
	w := &writer{folder: f, step: cmp.Or(o.step, stepBytes), edge: audit.Edge{}}
	from, err := position(ctx, f)
	if err == nil && from.Size > 0 && (from.Cluster != to.Cluster || from.Size > to.Size) {
		err = errOtherHistory
	}
	if err == nil {
		w.readers, err = readersOf(ctx, f, from.Size, o)
	}
	if err == nil && from.Size == 0 && o.From != nil {
		if err = branch(ctx, c, o.From, f, to, o.Log); err == nil {
			from, err = position(ctx, f)
		}
	}
	if err != nil {
		return to, err
	}
	if err := w.begin(ctx, from); err != nil {
		return to, err
	}
	w.verifier.Expect("the signed checkpoint", to.Size, to.Root)
	if err := w.copyRows(ctx, c, to); err != nil {
		return to, err
	}
	if err := w.settle(ctx); err != nil {
		return to, err
	}
	if err := w.put(ctx, checkpointFile, []byte(signed.GetCheckpoint())); err != nil {
		return to, err
	}
	if signed.GetWitnessed() != "" {
		if err := w.put(ctx, witnessedFile, []byte(signed.GetWitnessed())); err != nil {
			return to, err
		}
	}
	err = c.AuditArchived(ctx, []byte(signed.GetCheckpoint()))
	if err := w.tidy(ctx); err != nil && ctx.Err() == nil {
		o.Log.Warn("the new rows are archived, but leftover files may take up space; check that the archiver may list and delete files", "error", err)
	}
	if err != nil {
		return to, fmt.Errorf("the archive was written, but could not be recorded in the cluster: %w", err)
	}
	return to, nil
}

// position returns how far the archive has got. That needs no signature, because the rows that follow must lead to the root that
// the log has signed.
func position(ctx context.Context, f *bucket.Folder) (furthest audit.Checkpoint, err error) {
	for _, name := range []string{checkpointFile, progressFile} {
		text, err := f.Get(ctx, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return furthest, err
		}
		c, err := audit.ReadCheckpoint(text)
		if err != nil {
			return furthest, inFile(name, err)
		}
		if c.Size > furthest.Size {
			furthest = c
		}
	}
	return furthest, nil
}

// writer turns rows into the files of an archive.
type writer struct {
	folder   *bucket.Folder
	step     int // bytes of rows that are written together
	readers  []age.Recipient
	tree     *audit.Tree // of the rows taken
	verifier *audit.Verifier
	edge     audit.Edge // tiles that are not full yet

	files         []file // not written yet
	bytes         int    // of their rows
	rows, entries []byte // the bundles that are not full yet
	partials      []partialFile
}

// partialFile has the place of a tile that was not full.
type partialFile struct {
	folder string
	tile   audit.TileID
}

type file struct {
	name string
	data []byte
}

// begin resumes the tree at the end of the archive's last full bundle. That avoids reading a bundle, which the archiver can't do
// if the rows are sealed.
func (w *writer) begin(ctx context.Context, from audit.Checkpoint) error {
	t, err := readTiles(ctx, w.folder, from.Size)
	if err != nil {
		return err
	}
	if w.tree, err = audit.TreeAt(from.Size-from.Size%audit.TileWidth, t); err != nil {
		return err
	}
	for level := uint(0); from.Size>>(8*level) > 0; level++ {
		id := audit.TileID{Level: level, Index: from.Size >> (8 * level) / audit.TileWidth}
		if id.Width(from.Size) == 0 {
			continue
		}
		w.partials = append(w.partials, partialFile{tileFolder(level), id})
		if level == 0 {
			w.partials = append(w.partials, partialFile{entryBundles, id}, partialFile{rowBundles, id})
			continue
		}
		if w.edge[id], err = t.Tile(id); err != nil {
			return err
		}
	}
	w.verifier = audit.NewVerifier(w.tree)
	w.verifier.Visit = w.visit
	if from.Size > 0 {
		w.verifier.Expect("the archive", from.Size, from.Root)
	}
	return nil
}

// visit takes a hash of the tree, and makes a file of the tile that it fills.
func (w *writer) visit(level uint, index uint64, hash []byte) {
	if id, tile := w.edge.Add(level, index, hash); tile != nil {
		w.files = append(w.files, file{fileName(tileFolder(id.Level), id.Index, len(tile)), packTile(tile)})
	}
}

// copyRows takes the rows that are missing from the cluster.
func (w *writer) copyRows(ctx context.Context, c *client.Client, to audit.Checkpoint) error {
	err := calls.AuditRows(ctx, c, &hexrv1.VerifyRequest{From: w.tree.Size(), Size: to.Size}, func(h *hexrv1.VerifyHeader) error {
		next := h.GetFirst()
		if next > w.tree.Size() {
			return fmt.Errorf("%w: this archive lacks the rows from %d to before %d; start a new one with --from an archive that has them",
				audit.ErrRemoved, w.tree.Size(), next)
		}
		if next == w.tree.Size() && !slices.EqualFunc(h.GetRange(), w.tree.Hashes(), bytes.Equal) { // before anything is written
			return errOtherHistory
		}
		return nil
	}, func(row []byte) error { return w.add(ctx, to.Cluster, row) })
	if err == nil {
		_, err = w.verifier.Finish()
	}
	var differs audit.Difference
	if errors.As(err, &differs) {
		return fmt.Errorf("%w (%w)", errOtherHistory, err)
	}
	return err
}

func (w *writer) add(ctx context.Context, cluster [16]byte, row []byte) error {
	if err := w.verifier.Add(row); err != nil {
		return err
	}
	entry := audit.Entry(row)
	w.rows, w.entries = appendItem(w.rows, row), appendItem(w.entries, entry[:])
	w.bytes += len(row)
	if w.tree.Size()%audit.TileWidth != 0 {
		return nil
	}
	if err := w.bundle(); err != nil || w.bytes < w.step {
		return err
	}
	root, err := w.tree.Root()
	if err != nil {
		return err
	}
	if err := w.settle(ctx); err != nil {
		return err
	}
	return w.put(ctx, progressFile, []byte(audit.Checkpoint{Cluster: cluster, Size: w.tree.Size(), Root: root}.Text()+"\n"))
}

// bundle makes files of the last rows and their entries, up to 256 of them.
func (w *writer) bundle() error {
	if len(w.rows) == 0 {
		return nil
	}
	id := audit.TileID{Index: (w.tree.Size() - 1) / audit.TileWidth}
	width := id.Width(w.tree.Size())
	sealed, err := sealRows(w.rows, w.readers)
	if err != nil {
		return fmt.Errorf("encrypt rows: %w", err)
	}
	w.files = append(w.files, file{fileName(rowBundles, id.Index, width), sealed}, file{fileName(entryBundles, id.Index, width), w.entries})
	w.rows, w.entries = nil, nil
	return nil
}

// settle writes all files that the rows so far give.
func (w *writer) settle(ctx context.Context) error {
	if err := w.bundle(); err != nil {
		return err
	}
	for id, tile := range w.edge {
		w.files = append(w.files, file{fileName(tileFolder(id.Level), id.Index, len(tile)), packTile(tile)})
		w.partials = append(w.partials, partialFile{tileFolder(id.Level), id})
	}
	all, within := errgroup.WithContext(ctx)
	all.SetLimit(writers)
	for _, f := range w.files {
		all.Go(func() error { return w.folder.Put(within, f.name, f.data) })
	}
	if err := all.Wait(); err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	w.files, w.bytes = nil, 0
	return nil
}

// put writes the file that says how far the archive is.
func (w *writer) put(ctx context.Context, name string, text []byte) error {
	if err := w.folder.Put(ctx, name, text); err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	return nil
}

// tidy deletes the record of progress, and partial tiles and bundles once the full ones are there. Partial ones that a killed run
// leaves behind do no harm.
func (w *writer) tidy(ctx context.Context) error {
	prefixes := map[string]bool{} // each step of a long run names the same tiles again
	for _, p := range w.partials {
		if p.tile.Width(w.tree.Size()) == audit.TileWidth {
			prefixes[fileName(p.folder, p.tile.Index, audit.TileWidth)+partial] = true
		}
	}
	outdated := []string{progressFile}
	for prefix := range prefixes {
		files, err := w.folder.List(ctx, prefix)
		if err != nil {
			return fmt.Errorf("clean up the archive: %w", err)
		}
		outdated = append(outdated, files...)
	}
	if err := w.folder.Delete(ctx, outdated...); err != nil {
		return fmt.Errorf("clean up the archive: %w", err)
	}
	return nil
}

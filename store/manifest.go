package store

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/uncached"
)

// Manifest is the name under which the live MANIFEST is reported as damaged. Its file also has a number, which changes.
const Manifest = "MANIFEST"

// readManifest fails if the live MANIFEST is missing, or if the disk cannot read it. It does not check the content, since Pebble may
// be appending to it.
func (s *Store) readManifest(ctx context.Context, rate int64) error {
	dir := filepath.Join(s.cfg.Dir, dbDir)
	name, err := atomicfs.ReadMarker(vfs.Default, dir, "manifest")
	if err != nil {
		return err
	}
	if name == "" {
		return fmt.Errorf("%w: the marker that names its MANIFEST is missing", fsm.ErrCorrupt)
	}
	_, err = uncached.ReadFile(ctx, filepath.Join(dir, name), rate)
	if next, _ := atomicfs.ReadMarker(vfs.Default, dir, "manifest"); next > name { // Pebble has begun a new one, and may have removed this one
		return nil
	}
	return err
}

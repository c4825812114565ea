// Package backup stores a cluster's backups, once or on a schedule, and finds them again. It treats them as opaque bytes.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/progress"
)

// Stored is a backup that is complete in its folder.
type Stored struct {
	Name string    `json:"name"`
	Size int64     `json:"size"`
	Time time.Time `json:"time"`           // everything that was written before is in it
	Node string    `json:"node,omitempty"` // that made it
}

// Create stores a backup of the cluster, and tells the cluster so. If name is empty, the backup is named after the cluster and the
// time. Create refuses to replace a file, which may be the only backup from before an upgrade.
func Create(ctx context.Context, c *client.Client, f *bucket.Folder, name string, line *progress.Line) (Stored, error) {
	defer line.Clear()
	if name != "" && f.Has(ctx, name) { // spares a node the work
		return Stored{}, nameTaken(name)
	}
	b, err := c.Backup(ctx)
	if err != nil {
		return Stored{}, err
	}
	defer func() { _ = b.Close() }()
	s := Stored{Name: cmp.Or(name, ownerOf(b.ClusterID, b.Epoch).nameAt(b.Time)), Time: b.Time, Node: b.Node}
	stream := &countingReader{Reader: b}
	switch s.Size, err = f.Upload(ctx, s.Name, line.Reader(stream, "backing up", 0)); {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		if _, broken := io.Copy(io.Discard, stream); broken != nil { // the rest tells how much room the backup needs
			return Stored{}, fmt.Errorf("store the backup: %w", errors.Join(err, broken))
		}
		return Stored{}, &fullError{size: stream.bytes, written: s.Size, cause: err}
	case errors.Is(err, fs.ErrExist) && name != "":
		return Stored{}, nameTaken(name)
	case errors.Is(err, fs.ErrExist):
		return Stored{}, fmt.Errorf("%s already exists, from a retried upload or another backup in the same second: try again", s.Name)
	case err != nil:
		return Stored{}, fmt.Errorf("store the backup: %w", err)
	}
	if err := c.BackupStored(ctx, b.Time); err != nil {
		return s, fmt.Errorf("the backup was stored as %s, but could not be recorded in the cluster: %w", s.Name, err)
	}
	return s, nil
}

// fullError says that a backup did not fit on its volume.
type fullError struct {
	size    int64 // of the whole backup
	written int64 // before the volume refused more
	cause   error
}

func (e *fullError) Error() string {
	return fmt.Sprintf("store the backup, which needs %d bytes: %v", e.size, e.cause)
}

func (e *fullError) Unwrap() error { return e.cause }

type countingReader struct {
	io.Reader
	bytes int64
}

func (r *countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.bytes += int64(n)
	return n, err
}

func nameTaken(name string) error {
	return fmt.Errorf("%s exists: use another name, or a directory, where each backup gets a unique name", name)
}

// Read opens a backup, and returns its size. If name is empty, its error names the newest backups in the folder.
func Read(ctx context.Context, f *bucket.Folder, name string) (io.ReadCloser, int64, error) {
	if name == "" {
		return nil, 0, askForName(ctx, f)
	}
	r, size, err := f.Download(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, fmt.Errorf("there is no backup %s: to list the backups in a directory, add a trailing slash", name)
	}
	return r, size, err
}

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
)

const (
	contentType  = "application/octet-stream"
	maxSmallFile = 16 << 20 // of Get; a bundle of the longest audit rows takes less
	// requestTimeout ends a request to a bucket that hangs. Upload and Download may take any time.
	requestTimeout = 2 * time.Minute

	// S3 takes 10,000 parts, so a file can have 625 GiB. An upload holds up to partsAtOnce+2 parts in memory.
	partSize    = 64 << 20
	partsAtOnce = 1
)

// UnfinishedSuffix ends the name of the local file that a process leaves if it is killed during Upload.
const UnfinishedSuffix = ".tmp"

// Folder holds files by their names, which may have slashes. It is safe for concurrent use, as long as one goroutine writes a file.
type Folder struct {
	bucket   *blob.Bucket
	name     string        // of the bucket
	prefix   string        // in the bucket: empty, or with a slash at its end
	dir      string        // of a local folder; else empty
	timeout  time.Duration // what requestTimeout is in a test; 0: the same
	partSize int           // likewise

	mu   sync.Mutex
	made map[string]bool // directories, in this process
}

// Close ends the connection to a bucket.
func (f *Folder) Close() error { return f.bucket.Close() }

func (f *Folder) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(f.timeout, requestTimeout))
}

// Put makes or replaces a small file. It is whole and durable when Put returns.
func (f *Folder) Put(ctx context.Context, name string, data []byte) error {
	if f.dir == "" {
		ctx, cancel := f.bounded(ctx)
		defer cancel()
		return f.bucket.WriteAll(ctx, f.prefix+name, data, &blob.WriterOptions{ContentType: contentType})
	}
	file := filepath.Join(f.dir, filepath.FromSlash(name))
	if err := f.makeDir(filepath.Dir(file)); err != nil {
		return err
	}
	return durable.WriteFile(file, data)
}

func (f *Folder) makeDir(dir string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.made[dir] {
		return nil
	}
	err := durable.MakeDir(dir)
	f.made[dir] = err == nil
	return err
}

// Upload is Put for a large file, whose name has no slash. The file gets its name only once it is complete.
// It returns fs.ErrExist instead of replacing a file. After a failed write, size is how much the folder had accepted.
func (f *Folder) Upload(ctx context.Context, name string, in io.Reader) (size int64, err error) {
	exists, unknown := f.exists(ctx, name)
	switch {
	case exists:
		return 0, fs.ErrExist
	case unknown != nil && f.dir != "":
		return 0, unknown
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var local *os.File
	w, err := f.bucket.NewWriter(ctx, f.prefix+name, &blob.WriterOptions{
		ContentType: contentType, BufferSize: cmp.Or(f.partSize, partSize), MaxConcurrency: partsAtOnce,
		// Credentials may only allow writes. Otherwise avoid the condition, which some S3-compatible stores reject.
		IfNotExist: unknown != nil,
		BeforeWrite: func(as func(any) bool) error {
			if as(&local) {
				return local.Chmod(0o600)
			}
			return nil
		},
	})
	if err != nil {
		return 0, err
	}
	size, err = io.Copy(w, in)
	if err == nil && local != nil {
		err = local.Sync()
	}
	if err != nil {
		cancel() // nothing is stored then
	}
	if closed := w.Close(); err != nil || closed != nil {
		if gcerrors.Code(closed) == gcerrors.FailedPrecondition {
			err = fs.ErrExist
		}
		return size, errors.Join(cmp.Or(err, closed), f.abortS3(ctx, name, closed))
	}
	if f.dir != "" {
		err = durable.SyncDir(f.dir)
	}
	return size, err
}

// Download opens a file; fs.ErrNotExist if there is none. The size is not positive if the bucket doesn't report it.
func (f *Folder) Download(ctx context.Context, name string) (_ io.ReadCloser, size int64, _ error) {
	r, err := f.bucket.NewReader(ctx, f.prefix+name, nil)
	switch {
	case isMissing(err):
		return nil, 0, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	case err != nil:
		return nil, 0, err
	}
	return download{r}, r.Size(), nil
}

// isMissing reports whether the bucket answered that a file does not exist. Azure's driver gives a DNS failure the same code.
func isMissing(err error) bool {
	return gcerrors.Code(err) == gcerrors.NotFound && !errors.As(err, new(*net.DNSError))
}

// download tells a connection that breaks from a file that is cut short. Both would be io.ErrUnexpectedEOF to whoever parses the file.
type download struct{ io.ReadCloser }

var errBroke = errors.New("the download was interrupted, so the file may still be intact: try again")

func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return n, errBroke
	}
	return n, err
}

// Get is Download for a small file.
func (f *Folder) Get(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := f.bounded(ctx)
	defer cancel()
	if f.dir != "" {
		if info, err := os.Stat(filepath.Join(f.dir, name)); err == nil && info.Mode().Type() == fs.ModeNamedPipe {
			return nil, fmt.Errorf("read %s: not a regular file", name) // the driver would wait for the pipe's writer
		}
	}
	r, _, err := f.Download(ctx, name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	data, err := bounded.ReadAll(r, maxSmallFile)
	if errors.Is(err, bounded.ErrTooLarge) {
		return nil, fmt.Errorf("%s is larger than any file that hexrd writes there", name)
	}
	return data, err
}

// Has reports whether a file of this name is known to exist. It reports false if the bucket doesn't say: credentials
// may allow writes alone.
func (f *Folder) Has(ctx context.Context, name string) bool {
	exists, _ := f.exists(ctx, name)
	return exists
}

func (f *Folder) exists(ctx context.Context, name string) (bool, error) {
	if f.dir == "" {
		names, err := f.List(ctx, name)
		return slices.Contains(names, name), err
	}
	_, err := os.Lstat(filepath.Join(f.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// List returns the sorted names of the files that begin with prefix, and have no further slash.
func (f *Folder) List(ctx context.Context, prefix string) ([]string, error) {
	sizes, err := f.Sizes(ctx, prefix)
	return slices.Sorted(maps.Keys(sizes)), err
}

// Sizes returns the size of each file that List would name.
func (f *Folder) Sizes(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	ctx, cancel := f.bounded(ctx)
	defer cancel()
	all := f.bucket.List(&blob.ListOptions{Prefix: f.prefix + prefix, Delimiter: "/"})
	for {
		o, err := all.Next(ctx)
		if errors.Is(err, io.EOF) {
			return sizes, nil
		}
		if err != nil {
			return nil, fmt.Errorf("list the directory: %w", err)
		}
		if !o.IsDir {
			sizes[strings.TrimPrefix(o.Key, f.prefix)] = o.Size
		}
	}
}

// Free returns the free bytes on a local folder's volume. It returns false for a bucket, or if the volume does not say.
func (f *Folder) Free() (bytes int64, known bool) {
	if f.dir == "" {
		return 0, false
	}
	free, total := durable.Space(f.dir)
	return int64(min(free, math.MaxInt64/2)), total > 0 // some file systems claim to be endless, and callers add to this
}

// Delete deletes files. One that is gone already is no error.
func (f *Folder) Delete(ctx context.Context, names ...string) error {
	for _, name := range names {
		within, cancel := f.bounded(ctx)
		err := f.bucket.Delete(within, f.prefix+name)
		cancel()
		if err != nil && !isMissing(err) {
			return fmt.Errorf("delete %s: %w", name, err)
		}
	}
	return nil
}

// Package backup puts the backups of clusters into files and buckets, and finds them again. It treats them as opaque bytes.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gocloud.dev/blob"
	_ "gocloud.dev/blob/azureblob" // azblob://
	"gocloud.dev/blob/fileblob"
	_ "gocloud.dev/blob/s3blob" // s3://
	"gocloud.dev/gcerrors"

	"github.com/hexrdev/hexrd/internal/durable"
)

// Place is one backup, or a folder of many.
type Place struct {
	bucket    *blob.Bucket
	directory string // of a local place; else empty
	folder    string // in the bucket: empty, or with a slash at its end
	name      string // empty: a folder, in which each backup gets a name of its own
}

// Open takes a path, or file:/PATH, s3://BUCKET/NAME, gs://BUCKET/NAME or azblob://CONTAINER/NAME. A folder is a
// name with a slash at its end, a bucket alone, or a local directory.
func Open(ctx context.Context, where string) (*Place, error) {
	scheme, _, isURL := strings.Cut(where, ":")
	switch {
	case !isURL || strings.Contains(scheme, "/"):
		return openLocal(where)
	case !slices.Contains([]string{"file", "s3", "gs", "azblob"}, scheme):
		return nil, fmt.Errorf("%s: names no kind of place: use a path, or file:, s3:, gs: or azblob: before one", scheme)
	}
	u, err := url.Parse(where)
	if err != nil {
		return nil, err
	}
	if scheme == "file" {
		return openLocal(u.Path)
	}
	p := &Place{}
	p.folder, p.name = path.Split(strings.TrimPrefix(u.Path, "/"))
	if p.bucket, err = openBucket(ctx, *u); err != nil {
		return nil, fmt.Errorf("open %s://%s: %w", scheme, u.Host, err)
	}
	return p, nil
}

func openBucket(ctx context.Context, u url.URL) (*blob.Bucket, error) {
	u.Path = ""
	switch u.Scheme {
	case "gs":
		return openGoogle(ctx, &u)
	case "s3": // a backup has a checksum of its own: the client need not log that it has none to compare
		q := u.Query()
		q.Set("response_checksum_validation", "when_required")
		u.RawQuery = q.Encode()
	}
	return blob.OpenBucket(ctx, u.String())
}

func openLocal(file string) (*Place, error) {
	p := &Place{}
	p.directory, p.name = filepath.Split(file)
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		p.directory, p.name = file, ""
	}
	if p.directory == "" {
		p.directory = "."
	}
	var err error
	p.bucket, err = fileblob.OpenBucket(p.directory, &fileblob.Options{NoTempDir: true, Metadata: fileblob.MetadataDontWrite})
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("there is no directory %s", p.directory)
	}
	return p, err
}

// Close ends the connection to a bucket.
func (p *Place) Close() error { return p.bucket.Close() }

const (
	timeFormat = "20060102T150405Z"
	suffix     = ".backup"
)

func prefixOf(cluster string) string { return "hexrd-" + cluster + "-" }

// checkFree refuses to replace a local file. It may be the only backup from before an upgrade.
func (p *Place) checkFree() error {
	if p.directory == "" || p.name == "" {
		return nil
	}
	if _, err := os.Lstat(filepath.Join(p.directory, p.name)); err == nil {
		return fmt.Errorf("%s exists: use another name, or a folder, in which each backup gets a name of its own", p.name)
	}
	return nil
}

// write stores all of a backup, and returns its name. It has the name only once it is complete.
func (p *Place) write(ctx context.Context, cluster string, at time.Time, in io.Reader) (name string, size int64, err error) {
	if name = p.name; name == "" {
		name = prefixOf(cluster) + at.UTC().Format(timeFormat) + suffix
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var file *os.File // of a local place
	w, err := p.bucket.NewWriter(ctx, p.folder+name, &blob.WriterOptions{
		ContentType: "application/octet-stream",
		BeforeWrite: func(as func(any) bool) error { as(&file); return nil },
	})
	if err != nil {
		return "", 0, fmt.Errorf("store the backup: %w", err)
	}
	size, err = io.Copy(w, in)
	if err == nil && file != nil {
		err = file.Sync()
	}
	if err != nil {
		cancel() // nothing is stored then
		_ = w.Close()
		return "", 0, fmt.Errorf("store the backup: %w", err)
	}
	if err = w.Close(); err == nil && p.directory != "" {
		err = durable.SyncDir(p.directory)
	}
	if err != nil {
		return "", 0, fmt.Errorf("store the backup: %w", err)
	}
	return name, size, nil
}

// Read opens the one backup that the place names.
func (p *Place) Read(ctx context.Context) (io.ReadCloser, error) {
	if p.name == "" {
		names, err := p.list(ctx, "hexrd-")
		names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, suffix) }) // a killed process left it
		slices.SortStableFunc(names, func(a, b string) int { return strings.Compare(timeIn(a), timeIn(b)) })
		switch {
		case err != nil:
		case len(names) == 0:
			err = errors.New("no backup in this folder has a name that hexrd gave it: name the file")
		default:
			err = fmt.Errorf("this is a folder: name a backup in it. Of those that hexrd named, the newest comes last: %s", strings.Join(names[max(0, len(names)-3):], ", "))
		}
		return nil, err
	}
	r, err := p.bucket.NewReader(ctx, p.folder+p.name, nil)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, fmt.Errorf("there is no backup %s", p.name)
	}
	return r, err
}

// timeIn is the part of a name that says when, whosever backup it is.
func timeIn(name string) string { return name[strings.LastIndex(name, "-")+1:] }

// list returns the names in a folder that begin like this, in order.
func (p *Place) list(ctx context.Context, prefix string) (names []string, err error) {
	all := p.bucket.List(&blob.ListOptions{Prefix: p.folder + prefix, Delimiter: "/"})
	for {
		o, err := all.Next(ctx)
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return names, nil
		}
		if err != nil {
			return nil, fmt.Errorf("list backups: %w", err)
		}
		names = append(names, strings.TrimPrefix(o.Key, p.folder))
	}
}

// newest returns the time of a cluster's newest backup; zero: it has none here.
func (p *Place) newest(ctx context.Context, cluster string) (newest time.Time, err error) {
	names, err := p.list(ctx, prefixOf(cluster))
	for _, name := range names {
		if at, ok := timeOf(name, cluster); ok {
			newest = at
		}
	}
	return newest, err
}

// timeOf reads the name that write gives a backup.
func timeOf(name, cluster string) (time.Time, bool) {
	text, ok := strings.CutSuffix(strings.TrimPrefix(name, prefixOf(cluster)), suffix)
	at, err := time.Parse(timeFormat, text)
	return at, ok && err == nil
}

// prune deletes a cluster's backups but the newest ones, and what a killed process has left before those.
func (p *Place) prune(ctx context.Context, cluster string, keep int) error {
	names, err := p.list(ctx, prefixOf(cluster))
	if err != nil {
		return err
	}
	for i := len(names) - 1; i >= 0; i-- {
		if keep <= 0 {
			if err := p.bucket.Delete(ctx, p.folder+names[i]); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
				return fmt.Errorf("delete an old backup: %w", err)
			}
		}
		if _, whole := timeOf(names[i], cluster); whole {
			keep--
		}
	}
	return nil
}

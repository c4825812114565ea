// Package bucket keeps files in a local directory, or in a bucket of AWS, Google Cloud or Azure. Backups and the audit's archive
// are stored with it.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gocloud.dev/blob"
	_ "gocloud.dev/blob/azureblob" // azblob://
	"gocloud.dev/blob/fileblob"
	_ "gocloud.dev/blob/s3blob" // s3://
	"golang.org/x/sys/unix"
)

// ErrDash refuses the name -, by which users mean a pipe.
var ErrDash = errors.New("this command cannot use - for standard input or output: specify a path, such as ./- for a file with that name")

// Open opens the folder of a place, and returns the name of the file that the place names in it. A place is a path, or file:PATH,
// s3://BUCKET/NAME, gs://BUCKET/NAME or azblob://CONTAINER/NAME. The name is empty if the place is a folder itself: one that ends
// in a slash, a whole bucket, or a local directory.
func Open(ctx context.Context, place string) (f *Folder, name string, err error) {
	scheme, rest, _ := strings.Cut(place, ":")
	switch file, local := LocalPath(place); {
	case place == "-":
		return nil, "", ErrDash
	case scheme == "file" && strings.HasPrefix(rest, "//") && !strings.HasPrefix(rest, "///"):
		return nil, "", errors.New("a file URL cannot have a host: use file:/PATH")
	case local:
		return openLocal(file)
	case !slices.Contains([]string{"s3", "gs", "azblob"}, scheme):
		return nil, "", fmt.Errorf("%s: unknown kind of location; use a path, or a file:, s3:, gs: or azblob: URL", scheme)
	}
	u, err := url.Parse(place)
	if err != nil {
		return nil, "", err
	}
	f = &Folder{name: u.Host}
	f.prefix, name = path.Split(strings.TrimPrefix(u.Path, "/"))
	if f.bucket, err = openRemote(ctx, *u); err != nil {
		return nil, "", fmt.Errorf("open %s://%s: %w", scheme, u.Host, err)
	}
	return f, name, nil
}

// LocalPath returns the path of a place that is on this machine.
func LocalPath(place string) (file string, local bool) {
	scheme, rest, isURL := strings.Cut(place, ":")
	if !isURL || strings.Contains(scheme, "/") {
		return place, true
	}
	return rest, scheme == "file"
}

// OpenFolder is Open for a place that must be a folder.
func OpenFolder(ctx context.Context, place string) (*Folder, error) {
	f, name, err := Open(ctx, place)
	if err == nil && name != "" {
		return nil, errors.Join(fmt.Errorf("%s is not a directory: specify an existing directory, or add a trailing slash for a bucket", place), f.Close())
	}
	return f, err
}

func openRemote(ctx context.Context, u url.URL) (*blob.Bucket, error) {
	u.Path = ""
	switch u.Scheme {
	case "gs":
		return openGoogle(ctx, &u)
	case "s3": // backups and archives have checksums of their own: the client need not log that it has none to compare
		q := u.Query()
		q.Set("response_checksum_validation", "when_required")
		u.RawQuery = q.Encode()
	}
	return blob.OpenBucket(ctx, u.String())
}

func openLocal(file string) (*Folder, string, error) {
	if file == "" {
		return nil, "", errors.New("the path is empty: use . for the current directory")
	}
	dir, name := filepath.Split(file)
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		dir, name = file, ""
	}
	if dir == "" {
		dir = "."
	}
	needs := uint32(unix.X_OK)
	if name == "" { // fileblob lists a directory that it can't read as empty
		needs |= unix.R_OK
	}
	switch err := unix.Access(dir, needs); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", fmt.Errorf("there is no directory %s", dir)
	case errors.Is(err, fs.ErrPermission):
		return nil, "", fmt.Errorf("this user cannot read the directory %s: copy the files to a directory that it can read", dir)
	}
	b, err := fileblob.OpenBucket(dir, &fileblob.Options{NoTempDir: true, Metadata: fileblob.MetadataDontWrite})
	if err != nil {
		return nil, "", err
	}
	return &Folder{bucket: b, dir: dir, made: map[string]bool{}}, name, nil
}

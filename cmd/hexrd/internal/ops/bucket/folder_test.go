package bucket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// TestPlaces: a file has its name only once it is whole, and can be listed, read and deleted, in a directory and with the official
// clients in buckets of AWS and Google.
func TestPlaces(t *testing.T) {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	s3 := s3mem.New()
	if err := s3.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(s3).Server())
	t.Cleanup(server.Close)
	google := startGoogle(t)
	for name, place := range map[string]string{
		"file": "file:" + filepath.ToSlash(t.TempDir()) + "/",
		"s3":   "s3://backups/hexrd/?region=eu-central-1&use_path_style=true&endpoint=" + server.URL,
		"gs":   "gs://backups/hexrd/?endpoint=" + google.URL + "/storage/v1/",
	} {
		t.Run(name, func(t *testing.T) { keepsFiles(t, place) })
	}
}

// TestFileIsAPath: no part of a place after file: is dropped, which would store a backup where nobody looks for it.
func TestFileIsAPath(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.Mkdir("backups", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, place := range []string{"file:backups/b", "file://" + dir + "/backups/b"} {
		f, name, err := Open(t.Context(), place)
		if err == nil {
			err = errors.Join(f.Put(t.Context(), name, nil), f.Close(), os.Remove("backups/b"))
		}
		if err != nil {
			t.Errorf("%s: %v", place, err)
		}
	}
	for _, place := range []string{"file:", "file:typo/", "file://nas" + dir, "file:/" + dir} {
		if _, _, err := Open(t.Context(), place); err == nil {
			t.Errorf("%s opens", place)
		}
	}
}

func TestLocalFilesArePrivate(t *testing.T) {
	dir := t.TempDir()
	f, err := OpenFolder(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Upload(t.Context(), "backup", strings.NewReader("sealed"))
	if err := errors.Join(err, f.Put(t.Context(), "rows", nil), f.Close()); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"backup", "rows"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

func keepsFiles(t *testing.T, place string) {
	ctx := t.Context()
	f, err := OpenFolder(ctx, place)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	data := bytes.Repeat([]byte("sealed"), 2<<20) // several parts
	broken := io.MultiReader(bytes.NewReader(data), iotest.ErrReader(errors.New("the node ended")))
	if _, err := f.Upload(ctx, "half", broken); err == nil || !strings.Contains(err.Error(), "the node ended") {
		t.Errorf("half a file: %v", err)
	}
	if names, err := f.List(ctx, ""); err != nil || len(names) != 0 {
		t.Errorf("half a file has a name: %q %v", names, err)
	}
	for _, name := range []string{"a4", "a3", "a2", "a1", "b1"} { // more than one page of a list
		if size, err := f.Upload(ctx, name, bytes.NewReader(data)); err != nil || size != int64(len(data)) {
			t.Fatalf("%d bytes: %v", size, err)
		}
	}
	if err := f.Delete(ctx, "a2", "absent"); err != nil {
		t.Fatal(err)
	}
	if left, err := f.List(ctx, "a"); err != nil || !slices.Equal(left, []string{"a1", "a3", "a4"}) {
		t.Errorf("%q are left: %v", left, err)
	}
	if !f.Has(ctx, "a1") || f.Has(ctx, "a2") {
		t.Error("a backup would replace another, or not be made")
	}
	if _, err := f.Get(ctx, "a2"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a deleted file: %v", err)
	}
	if got, err := f.Get(ctx, "a3"); err != nil || !bytes.Equal(got, data) {
		t.Errorf("%d bytes come back of %d: %v", len(got), len(data), err)
	}
}

// TestSilentBucket: its server takes connections and never answers. The archiver must get an error, which it logs.
func TestSilentBucket(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	defer server.Close()
	f := openS3(t, "audit/", "http://"+server.Listener.Addr().String())
	f.timeout = 50 * time.Millisecond
	_, got := f.Get(t.Context(), "a")
	_, listed := f.List(t.Context(), "")
	for _, err := range []error{got, listed, f.Put(t.Context(), "a", nil), f.Delete(t.Context(), "a")} {
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	}
}

// TestBrokenDownload: it must not look like a file that ends early, or an operator gives up a good backup.
func TestBrokenDownload(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "1000")
		_, _ = w.Write(make([]byte, 10))
	}))
	defer server.Close()
	if _, err := openS3(t, "backups/", server.URL).Get(t.Context(), "a"); !errors.Is(err, errBroke) || errors.Is(err, io.ErrUnexpectedEOF) {
		t.Error(err)
	}
}

// openS3 opens a folder at a local server, until the test ends.
func openS3(t *testing.T, folder, endpoint string) *Folder {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	f, err := OpenFolder(t.Context(), "s3://"+folder+"?region=eu-west-1&use_path_style=true&endpoint="+endpoint)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

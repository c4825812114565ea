package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestUploadReplacesNothing(t *testing.T) {
	testpace.Costly(t)
	open := func(place string) *Folder {
		f, err := OpenFolder(t.Context(), place)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	first, second := bytes.Repeat([]byte{1}, googleChunk+1), bytes.Repeat([]byte{2}, googleChunk+1)
	for name, f := range map[string]*Folder{
		"a directory":                   open(t.TempDir()),
		"S3 without conditional writes": startS3(t, func(r *http.Request) bool { return r.Header.Get("If-None-Match") == "" }),
		"S3 without listing":            startS3(t, func(r *http.Request) bool { return !r.URL.Query().Has("list-type") }),
		"Google without listing":        open("gs://backups/?endpoint=" + startGoogle(t, "GET /storage/v1/b/backups/o").URL + "/storage/v1/"),
	} {
		if _, err := f.Upload(t.Context(), "backup", bytes.NewReader(first)); err != nil {
			t.Errorf("%s: a new file: %v", name, err)
		}
		if _, err := f.Upload(t.Context(), "backup", bytes.NewReader(second)); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: the same name again: %v", name, err)
		}
		if got, err := f.Get(t.Context(), "backup"); err != nil || !bytes.Equal(got, first) {
			t.Errorf("%s: the first file is lost: %v", name, err)
		}
	}
}

// TestMultipartUploadIsConditional: S3 checks the condition in the request that completes the upload.
func TestMultipartUploadIsConditional(t *testing.T) {
	testpace.Costly(t)
	var conditional atomic.Bool
	f := startS3(t, func(r *http.Request) bool {
		if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
			conditional.Store(r.Header.Get("If-None-Match") == "*")
		}
		return r.Method != http.MethodGet
	})
	f.partSize = 5 << 20
	if _, err := f.Upload(t.Context(), "large", bytes.NewReader(make([]byte, 24<<20))); err != nil || !conditional.Load() {
		t.Errorf("conditional: %t, %v", conditional.Load(), err)
	}
}

// unresolved is a bucket whose host has no DNS record. It classifies that as Azure's driver does.
type unresolved struct{ googleBucket }

var errNoHost = fmt.Errorf("dial: %w", &net.DNSError{Err: "no such host", IsNotFound: true})

func (*unresolved) ErrorCode(error) gcerrors.ErrorCode { return gcerrors.NotFound }

func (*unresolved) Delete(context.Context, string, *driver.DeleteOptions) error { return errNoHost }

func (*unresolved) NewRangeReader(context.Context, string, int64, int64, *driver.ReaderOptions) (driver.Reader, error) {
	return nil, errNoHost
}

// TestDNSFailureIsNoMissingFile: an archiver that misses the checkpoint would start a new archive over the old one.
func TestDNSFailureIsNoMissingFile(t *testing.T) {
	f := &Folder{bucket: blob.NewBucket(&unresolved{})}
	defer func() { _ = f.Close() }()
	_, got := f.Get(t.Context(), "checkpoint")
	for _, err := range []error{got, f.Delete(t.Context(), "checkpoint")} {
		if !errors.Is(err, errNoHost) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("want the DNS error, got %v", err)
		}
	}
}

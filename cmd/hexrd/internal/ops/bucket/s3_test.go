package bucket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// startS3 opens an empty bucket, whose server answers 403 unless allow returns true.
func startS3(t *testing.T, allow func(*http.Request) bool) *Folder {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	api := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if allow(r) {
			api.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(server.Close)
	return openS3(t, "backups/hexrd/", server.URL)
}

func TestBrokenUploadLeavesNoParts(t *testing.T) {
	testpace.Costly(t)
	data := make([]byte, 24<<20)
	for name, c := range map[string]struct {
		signal  bool   // arrives during the first part
		refused string // HTTP method
		left    int
	}{
		"the source fails":     {},
		"a signal arrives":     {signal: true},
		"a part is refused":    {refused: http.MethodPut},
		"the abort is refused": {refused: http.MethodDelete, left: 1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			f := startS3(t, func(r *http.Request) bool {
				if c.signal && r.Method == http.MethodPut {
					cancel()
				}
				return r.Method != c.refused
			})
			f.partSize = 5 << 20
			_, err := f.Upload(ctx, "half", io.MultiReader(bytes.NewReader(data), iotest.ErrReader(errors.New("the node exited"))))
			if err == nil || strings.Contains(err.Error(), "parts remain") != (c.left > 0) {
				t.Errorf("the upload returns %v", err)
			}
			var client *s3.Client
			f.bucket.As(&client)
			open, err := client.ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: &f.name})
			if err != nil {
				t.Fatal(err)
			}
			if len(open.Uploads) != c.left || f.Has(t.Context(), "half") {
				t.Errorf("%d uploads are open, want %d and no object", len(open.Uploads), c.left)
			}
		})
	}
}

func TestPartsAllowLargeBackups(t *testing.T) {
	testpace.Costly(t)
	var first atomic.Int64
	f := startS3(t, func(r *http.Request) bool {
		if r.URL.Query().Get("partNumber") == "1" {
			first.Store(r.ContentLength)
		}
		return true
	})
	if size, err := f.Upload(t.Context(), "large", bytes.NewReader(make([]byte, partSize+1))); err != nil || size != partSize+1 {
		t.Fatalf("%d bytes: %v", size, err)
	}
	if limit := 10_000 * first.Load() >> 30; limit < 625 {
		t.Errorf("a backup can have only %d GiB", limit)
	}
}

package archive

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// startBucket returns the URL of an empty bucket, which answers 403 to the requests that refuse selects.
func startBucket(t *testing.T, refuse func(*http.Request) bool) string {
	t.Helper()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	backend := s3mem.New()
	if err := backend.CreateBucket("audit"); err != nil {
		t.Fatal(err)
	}
	api := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refuse(r) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusForbidden)
			return
		}
		api.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return "s3://audit/?region=eu-west-1&use_path_style=true&endpoint=" + server.URL
}

func TestArchiveIsRecordedWithoutTheRightToDelete(t *testing.T) {
	s, place := start(t), startBucket(t, func(r *http.Request) bool { return r.Method == http.MethodDelete })
	for run, rows := range []int{300, 300, 0} { // the last run finds an outdated progress file
		s.grow(rows)
		var log strings.Builder
		made, err := Write(t.Context(), s.auditor, s.folder(place), Options{Log: slog.New(slog.NewTextHandler(&log, nil)), step: 1 << 10})
		if err != nil || !strings.Contains(log.String(), "leftover files") {
			t.Fatalf("want only a warning, got %v and %q", err, &log)
		}
		if recorded := len(s.cluster.Granted("audit.archived")); recorded != run+1 {
			t.Errorf("%d of %d runs are recorded", recorded, run+1)
		}
		if got := len(s.read(place)); uint64(got) != made.Size {
			t.Errorf("%d of %d rows are archived", got, made.Size)
		}
	}
}

// TestLeavingAWriteOnceBucket follows the manual's advice for Google's Bucket Lock and Azure's container-level policy.
func TestLeavingAWriteOnceBucket(t *testing.T) {
	var written sync.Map
	s, locked := start(t), startBucket(t, func(r *http.Request) bool {
		if r.Method != http.MethodPut {
			return r.Method == http.MethodDelete
		}
		_, exists := written.LoadOrStore(r.URL.Path, true)
		return exists
	})
	s.grow(300)
	if _, err := Write(t.Context(), s.auditor, s.folder(locked), Options{}); err != nil {
		t.Fatal(err)
	}
	s.grow(300)
	if _, err := Write(t.Context(), s.auditor, s.folder(locked), Options{}); err == nil || len(s.cluster.Granted("audit.archived")) != 1 {
		t.Fatalf("the second run must fail unrecorded, got %v", err)
	}
	dir := t.TempDir()
	made, err := Write(t.Context(), s.auditor, s.folder(dir), Options{From: s.folder(locked)})
	if err != nil || uint64(len(s.read(dir))) != made.Size {
		t.Errorf("the new archive lacks rows: %v", err)
	}
}

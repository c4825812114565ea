package bucket

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

const hangUp = -1

// openFlakyGoogle opens a bucket that fails each request for which status returns an HTTP status or hangUp.
func openFlakyGoogle(t *testing.T, status func() int) *Folder {
	t.Helper()
	api := startGoogle(t).Config.Handler
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		code := status()
		if code == 0 {
			api.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		if code == hangUp {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(code)
	}))
	t.Cleanup(server.Close)
	f, err := OpenFolder(t.Context(), "gs://backups/?endpoint="+server.URL+"/storage/v1/")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return f
}

func TestGoogleRetriesEveryKindOfRequest(t *testing.T) {
	ctx, large := t.Context(), bytes.Repeat([]byte{1}, googleChunk+1)
	for _, code := range []int{http.StatusServiceUnavailable, http.StatusTooManyRequests, hangUp} {
		var requests atomic.Int64
		f := openFlakyGoogle(t, func() int {
			if requests.Add(1)%2 == 1 {
				return code
			}
			return 0
		})
		_, err := f.Upload(ctx, "large", bytes.NewReader(large))
		if err := errors.Join(err, f.Put(ctx, "small", []byte("rows")), f.Put(ctx, "old", nil), f.Delete(ctx, "old")); err != nil {
			t.Fatalf("%d: %v", code, err)
		}
		if names, err := f.List(ctx, ""); err != nil || !slices.Equal(names, []string{"large", "small"}) {
			t.Errorf("%d: the bucket has %q: %v", code, names, err)
		}
		for name, want := range map[string][]byte{"large": large, "small": []byte("rows")} {
			if got, err := f.Get(ctx, name); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%d: %s has %d bytes: %v", code, name, len(got), err)
			}
		}
	}
}

func TestGoogleRetriesHaveABudget(t *testing.T) {
	for code, tries := range map[int]int64{http.StatusServiceUnavailable: googleTries, http.StatusForbidden: 1} {
		var requests atomic.Int64
		f := openFlakyGoogle(t, func() int { requests.Add(1); return code })
		var put error
		var upload sync.WaitGroup
		upload.Go(func() { put = f.Put(t.Context(), "a", nil) })
		_, got := f.Get(t.Context(), "a")
		upload.Wait()
		if put == nil || got == nil || requests.Load() != 2*tries {
			t.Errorf("%d: %d requests, want %d: %v, %v", code, requests.Load(), 2*tries, put, got)
		}
	}
}

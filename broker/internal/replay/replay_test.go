package replay

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"weak"
)

func post(ctx context.Context, size int) *http.Request {
	return httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(strings.Repeat("x", size)))
}

func TestBodyIsFreedAfterItsLastAttempt(t *testing.T) {
	for name, finish := range map[string]func(*http.Request, context.CancelFunc){
		"sent":      func(r *http.Request, _ context.CancelFunc) { _, _ = io.CopyN(io.Discard, r.Body, MaxBody) },
		"closed":    func(r *http.Request, _ context.CancelFunc) { _ = r.Body.Close() },
		"abandoned": func(_ *http.Request, cancel context.CancelFunc) { cancel() },
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var b Budget
			held, err := b.Hold(post(ctx, MaxBody))
			if err != nil {
				t.Fatal(err)
			}
			if n, err := io.Copy(io.Discard, held.Attempt().Body); n != MaxBody || err != nil {
				t.Fatal(n, err)
			}
			last, memory := held.Attempt(), weak.Make(&held.body[0])
			if held.Release(); b.held != MaxBody {
				t.Errorf("%s: %d bytes are charged while an attempt runs", name, b.held)
			}
			finish(last, cancel)
			synctest.Wait()
			if runtime.GC(); b.held != 0 || memory.Value() != nil {
				t.Errorf("%s: %d bytes are charged; freed: %t", name, b.held, memory.Value() == nil)
			}
			runtime.KeepAlive(last)
		})
	}
}

func TestIncompleteBodyIsRefunded(t *testing.T) {
	var b Budget
	r := post(t.Context(), 10)
	r.ContentLength = MaxBody
	if _, err := b.Hold(r); err == nil || b.held != 0 {
		t.Errorf("%v, and %d bytes are charged", err, b.held)
	}
}

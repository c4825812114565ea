// Package replay holds request bodies in memory, within a budget, for as long as they may have to be sent again.
package replay

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
)

const (
	// MaxBody is the size of the largest body that is held.
	MaxBody = 1 << 20
	// MaxHeld is the size of a Budget.
	MaxHeld = 8 << 20
	// smallBody is the size up to which a body is not charged, so that large ones can't crowd it out. Streaming it would take a
	// buffer of the same size.
	smallBody = 32 << 10
)

// Budget bounds the memory of the bodies that it holds. It is safe for concurrent use, and its zero value is ready.
type Budget struct {
	mu   sync.Mutex
	held int64
}

// add charges n bytes if they fit. A negative n refunds.
func (b *Budget) add(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.held+n > MaxHeld {
		return false
	}
	b.held += n
	return true
}

// Hold reads and closes a request's body. If its length is unknown or does not fit, Hold leaves it unread and returns nil. It never
// waits for room, since a service may take minutes to answer the requests that have it.
func (b *Budget) Hold(r *http.Request) (*Request, error) {
	held := &Request{original: r, budget: b}
	if r.ContentLength > smallBody {
		held.charged = r.ContentLength
	}
	if r.ContentLength < 0 || r.ContentLength > MaxBody || !b.add(held.charged) {
		return nil, nil
	}
	held.users.Store(1)
	if r.ContentLength == 0 {
		return held, nil
	}
	defer func() { _ = r.Body.Close() }()
	held.body = make([]byte, r.ContentLength)
	if _, err := io.ReadFull(r.Body, held.body); err != nil {
		held.Release()
		return nil, err
	}
	return held, nil
}

// Request is a request that can be sent several times.
type Request struct {
	original *http.Request
	body     []byte
	budget   *Budget
	charged  int64
	users    atomic.Int32 // the caller of Hold, and each open reader
}

// Attempt returns a shallow copy of the request with an unread body. It must not be called after Release.
func (h *Request) Attempt() *http.Request {
	r := *h.original
	switch {
	case h.charged > 0:
		h.users.Add(1)
		body := &reader{held: h}
		context.AfterFunc(r.Context(), func() { _ = body.Close() }) // an attempt may fail before a transport owns it
		r.Body = body
	case len(h.body) > 0:
		r.Body = io.NopCloser(bytes.NewReader(h.body)) // net/http sends this type in one write with the headers
	}
	return &r
}

// Release says that no attempt follows. The body is freed once no attempt reads it: a service may answer before it has all of it.
func (h *Request) Release() {
	if h.users.Add(-1) == 0 {
		h.budget.add(-h.charged)
	}
}

// reader lets go of the body after its last byte, because net/http keeps a request for as long as the response runs.
type reader struct {
	mu     sync.Mutex
	held   *Request
	offset int
	err    error // of reads once held is nil
}

func (r *reader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == nil {
		return 0, r.err
	}
	n := copy(p, r.held.body[r.offset:])
	if r.offset += n; r.offset == len(r.held.body) {
		r.finish(io.EOF)
	}
	return n, nil
}

func (r *reader) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held != nil {
		r.finish(http.ErrBodyReadAfterClose)
	}
	return nil
}

func (r *reader) finish(err error) {
	r.held.Release()
	r.held, r.err = nil, err
}

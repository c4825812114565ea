package ui

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	maxForm = 4 << 20 // a value of 1 MiB takes up to three times as much in a form
	maxSent = 1000    // forms that are remembered
)

var (
	errNoForm      = errors.New("unknown form")
	errSent        = errors.New("that form was already sent, so nothing was changed")
	errOtherViewer = errors.New("you have switched identity since that page was loaded, so nothing was changed")
)

// form is what a person submitted.
type form struct {
	url.Values
	name string // the last segment of its address, such as "rotate"
}

// action is one kind of form.
type action struct {
	// from returns the page that has the form. The browser goes back there if do fails.
	from func(form) string
	// do makes the change. It returns the next page, and a message that says what it did.
	do func(context.Context, form) (page, done string, err error)
}

// fieldError is a mistake in one field of a form.
type fieldError struct {
	field string // its name in the form
	label string // on the page
	err   error
}

func (e fieldError) Error() string { return e.label + ": " + e.err.Error() }

// outcome is the result of a form. The next page shows it once.
type outcome struct {
	Done string // what the form did, if that needs saying
	Err  error
	page string // that shows it
	form form   // without the secret's value
}

// Of returns the outcome if it is a failure of one of these forms, and else nil. A request's forms are named like "deny812".
func (o *outcome) Of(names ...string) *outcome {
	for _, name := range names {
		if o != nil && o.Err != nil && name == o.form.name+o.form.Get("request") {
			return o
		}
	}
	return nil
}

// Typed returns what the person had entered into a field.
func (o *outcome) Typed(field string) string {
	if o == nil {
		return ""
	}
	return o.form.Get(field)
}

// Mistake returns what is wrong with a field, or nil.
func (o *outcome) Mistake(field string) error {
	if o == nil {
		return nil
	}
	if e, ok := errors.AsType[fieldError](o.Err); ok && e.field == field {
		return e
	}
	return nil
}

// forms makes each submission act once. Every form carries a random field, so only a double click or a retry sends the same bytes twice.
type forms struct {
	unshown atomic.Pointer[outcome]

	mu   sync.Mutex          // held while a form acts
	sent [][sha256.Size]byte // the digests of the latest forms, the newest last
	last *outcome            // of the newest
}

// once calls act, unless f was sent before. A repetition of the newest form gets its outcome. That of an earlier form may no longer be
// true, so its repetition gets an error on the page from.
func (fs *forms) once(f form, from string, act func() *outcome) (o *outcome) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	digest := sha256.Sum256([]byte(f.name + "?" + f.Encode()))
	switch i := slices.Index(fs.sent, digest); {
	case i < 0:
		fs.sent, fs.last = append(fs.sent[max(0, len(fs.sent)-maxSent):], digest), act()
		o = fs.last
	case i == len(fs.sent)-1:
		o = fs.last
	default:
		o = &outcome{Err: errSent, page: from}
	}
	fs.unshown.Store(o)
	return o
}

// take returns the outcome that waits for this page, or nil. It leaves the outcome if the browser has already given up on the request.
func (fs *forms) take(r *http.Request) *outcome {
	o := fs.unshown.Load()
	if o == nil || o.page != strings.TrimPrefix(r.URL.RequestURI(), "/") || r.Context().Err() != nil || !fs.unshown.CompareAndSwap(o, nil) {
		return nil
	}
	return o
}

// submit handles a form. It redirects even after a failure, so that a reload sends nothing again.
func (s *Server) submit(a action) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		if r.ParseForm() != nil {
			s.fail(w, r, http.StatusBadRequest, errors.New("cannot read the form: a value can be at most 1 MiB"))
			return
		}
		f := form{r.PostForm, path.Base(r.URL.Path)}
		o := s.forms.once(f, a.from(f), func() *outcome { return s.act(r.Context(), a, f) })
		w.Header().Set("Location", s.guard.path+o.page)
		w.WriteHeader(http.StatusSeeOther)
	}
}

func (s *Server) act(ctx context.Context, a action, f form) *outcome {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout) // a second click cancels the first one's request
	defer cancel()
	o := &outcome{Err: errOtherViewer, form: form{maps.Clone(f.Values), f.name}}
	o.form.Del("value")
	if f.Get("viewer") == s.current().choice { // the same fields mean another scope for another identity
		o.page, o.Done, o.Err = a.do(ctx, f)
	}
	if errors.Is(o.Err, context.DeadlineExceeded) {
		o.Err = fmt.Errorf("the cluster did not answer within %v, so the change may or may not have been made", callTimeout)
	}
	if o.Err != nil {
		o.page, o.Done = a.from(f), ""
	}
	return o
}

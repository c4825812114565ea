package hide

import (
	"bufio"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"regexp"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/tap"
)

// A client may send its key with some calls and sign others with it. So a signature counts even in a request without a key.

// maxFormField is how much of a form's field the search for signatures reads.
const maxFormField = 4 << 10

var signatureName = regexp.MustCompile(`(?i:(^|[_[-])(sig|sign|signature|hmac)]?)$|[a-z]Signature$`)

// noteSignature needs the lock.
func (o *observer) noteSignature(service string, fields ...field) {
	for _, f := range fields {
		if f.kind != hexrv1.Place_BASIC && signatureName.MatchString(f.name) && withoutKeys(f.text, o.all) != "" {
			o.signatures[service] = f.name
		}
	}
}

// searchForm notes the signatures in the request's body, which is written to the pipe. It ignores JSON, in which models'
// providers have clients return the signatures of earlier answers.
func (o *observer) searchForm(r tap.Request) *io.PipeWriter {
	kind, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	service, encoding := r.Service, r.Header.Get("Content-Encoding")
	note := func(name, text string) {
		o.locked(func() { o.noteSignature(service, field{place: place{name: name}, text: text}) })
	}
	copied, w := io.Pipe()
	o.running.Go(func() {
		defer func() { _ = copied.Close() }()
		decoded, err := decode(copied, encoding)
		if err != nil { // the search for keys reports it
			return
		}
		defer func() { _ = decoded.Close() }()
		switch form := io.LimitReader(decoded, maxScanned); kind {
		case "application/x-www-form-urlencoded":
			readForm(form, note)
		case "multipart/form-data":
			readMultipart(multipart.NewReader(form, parameters["boundary"]), note)
		}
	})
	return w
}

// readForm calls note with the name and the start of each field. A field may be a whole file, so url.ParseQuery would not do.
func readForm(form io.Reader, note func(name, text string)) {
	r := bufio.NewReaderSize(form, maxFormField)
	for {
		start, err := r.ReadSlice('&')
		name, text, _ := strings.Cut(strings.TrimSuffix(string(start), "&"), "=")
		note(unescape(name), unescape(text))
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = r.ReadSlice('&')
		}
		if err != nil {
			return
		}
	}
}

// readMultipart calls note with the name and the start of each part that is not a file.
func readMultipart(form *multipart.Reader, note func(name, text string)) {
	for {
		part, err := form.NextPart()
		if err != nil {
			return
		}
		if part.FileName() == "" {
			text, _ := io.ReadAll(io.LimitReader(part, maxFormField)) // NextPart fails too
			note(part.FormName(), string(text))
		}
	}
}

package front

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
)

// maxSearched is how much of a request's body the front searches for placeholders.
const maxSearched = 64 << 10

// reporting wraps the transport to a host, so that it calls Config.Unreplaced.
func (f *Front) reporting(next http.RoundTripper, host string) http.RoundTripper {
	if f.cfg.Unreplaced == nil {
		return next
	}
	return reportingTransport{next, strings.TrimSuffix(strings.ToLower(host), ":443"), f.cfg.Unreplaced}
}

type reportingTransport struct {
	next   http.RoundTripper
	host   string
	report func(path, host string)
}

func (t reportingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	body := &searchedBody{ReadCloser: r.Body}
	if r.Body != nil {
		r = r.WithContext(r.Context())
		r.Body = body
	}
	resp, err := t.next.RoundTrip(r)
	if err != nil || resp.Header.Get(wire.ErrorHeader) != "" { // the program gets hexrd's own explanation
		return resp, err
	}
	inPath := slices.DeleteFunc(wire.SecretsIn(r.URL.Path), func(path string) bool { return slices.Contains(wire.SecretsOf(r), path) })
	for _, named := range slices.Concat(inPath, body.secrets()) {
		path, _, _ := strings.Cut(named, "//")
		t.report(path, t.host)
	}
	return resp, nil
}

// wholeValue matches a placeholder that is a whole value in JSON, XML, a form or a multipart form, after at most a scheme such as
// Bearer. One inside a longer text is not meant as a credential: an agent may show its model the output of `env`.
var wholeValue = regexp.MustCompile(strings.ReplaceAll(`"V"|>V<|(?:^|&)[\w%.-]+=V(?:&|$)|\r\n\r\nV\r\n`,
	"V", `(?:\w+[ +])?[\w%.:/-]*`+wire.Placeholders.String()))

// decodeTildes copies only a text that has one, unlike a strings.Replacer.
func decodeTildes(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "%7E", "~"), "%7e", "~")
}

func secretsInBody(body string) (paths []string) {
	if body = decodeTildes(body); !strings.Contains(body, hexrv1.PlaceholderMark) {
		return nil
	}
	for _, value := range wholeValue.FindAllString(strings.ReplaceAll(body, "&", "&&"), -1) { // matches cannot share a separator
		paths = append(paths, wire.SecretsIn(value)...)
	}
	return paths
}

// searchedBody searches the start of a body as it passes. A transport may still read it after the response has arrived.
type searchedBody struct {
	io.ReadCloser
	mu       sync.Mutex
	start    strings.Builder
	searched bool
	found    []string
}

func (b *searchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.searched {
		b.start.Write(p[:min(n, maxSearched-b.start.Len())])
	}
	if b.start.Len() == maxSearched {
		b.search()
	}
	return n, err
}

// search frees the body's start, because a request lives as long as its response. It requires b.mu.
func (b *searchedBody) search() {
	b.found, b.searched = secretsInBody(b.start.String()), true
	b.start.Reset()
}

// secrets returns the paths of the placeholders in what has passed.
func (b *searchedBody) secrets() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.searched {
		b.search()
	}
	return b.found
}

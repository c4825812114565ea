package broker

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// maxSearched is how much of a request's body the front searches for placeholders.
const maxSearched = 64 << 10

// reporting wraps the transport to a host, so that it calls FrontConfig.Unreplaced.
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
	body := &recordedBody{ReadCloser: r.Body, room: maxSearched}
	if r.Body != nil {
		r = r.WithContext(r.Context())
		r.Body = body
	}
	resp, err := t.next.RoundTrip(r)
	if err != nil || resp.Header.Get(errorHeader) != "" { // the program gets hexrd's own explanation
		return resp, err
	}
	inPath := slices.DeleteFunc(secretsIn(r.URL.Path), func(path string) bool { return slices.Contains(secretsOf(r), path) })
	for _, named := range slices.Concat(inPath, secretsInBody(body.start())) {
		path, _, _ := strings.Cut(named, "//")
		t.report(path, t.host)
	}
	return resp, nil
}

// wholeValue matches a placeholder that is a whole value in JSON, XML, a form or a multipart form, after at most a scheme such as
// Bearer. One inside a longer text is not meant as a credential: an agent may show its model the output of `env`.
var wholeValue = regexp.MustCompile(strings.ReplaceAll(`"V"|>V<|(?:^|&)[\w%.-]+=V(?:&|$)|\r\n\r\nV\r\n`,
	"V", `(?:\w+[ +])?[\w%.:/-]*`+placeholders.String()))

var decodeTildes = strings.NewReplacer("%7E", "~", "%7e", "~")

func secretsInBody(body string) (paths []string) {
	if body = decodeTildes.Replace(body); !strings.Contains(body, hexrv1.PlaceholderMark) {
		return nil
	}
	for _, value := range wholeValue.FindAllString(strings.ReplaceAll(body, "&", "&&"), -1) { // matches cannot share a separator
		paths = append(paths, secretsIn(value)...)
	}
	return paths
}

// recordedBody keeps the start of a body without delaying it. A transport may still read it after the response has arrived.
type recordedBody struct {
	io.ReadCloser
	mu   sync.Mutex
	kept []byte
	room int
}

func (b *recordedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	fits := min(n, b.room)
	b.kept, b.room = append(b.kept, p[:fits]...), b.room-fits
	return n, err
}

// start returns what was recorded, and frees it: the request lives as long as its response.
func (b *recordedBody) start() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	kept := string(b.kept)
	b.kept, b.room = nil, 0
	return kept
}

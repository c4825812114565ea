package hide

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/tap"
)

// maxNoted bounds the lists that each request could extend. It is more than the targets that a binding can have.
const maxNoted = 16

const inBody = "a request body"

// observer notes where the keys appear in a program's requests. It keeps no request. Read its notes only after running.Wait.
type observer struct {
	all     []*key
	keys    []*key // those with a needle
	running sync.WaitGroup

	mu         sync.Mutex
	uses       map[*key]map[string]*use // by service, which is HOST or HOST:PORT
	met        map[pair]meeting         // in both orders
	unread     map[string]error         // by service
	challenged map[string]bool          // services whose latest client sent no proxy password
	unscanned  map[string]bool          // services that got a body which could not be searched
	signatures map[string]string        // the name of a header, parameter or form field that had one, by service
}

// use is how one key went to one service.
type use struct {
	places     []place
	accepted   bool   // a request with the key in one of places got a status other than 401 and 403
	stray      string // where else the key appeared
	needed     bool   // there, it seems to be a credential
	obstacle   string // why the program would break if the key were hidden
	echoed     bool   // a response had the key, but the program probably does not need it there
	partInBody bool
	cookies    []lostCookie
	needs      []*key // that must be bound to the service too, or the broker would drop or refuse them
}

// block keeps the first obstacle.
func (u *use) block(why string) { u.obstacle = cmp.Or(u.obstacle, why) }

func newObserver(keys []*key) *observer {
	return &observer{
		all:  keys,
		keys: slices.DeleteFunc(slices.Clone(keys), func(k *key) bool { return k.needle == "" }),
		uses: map[*key]map[string]*use{}, met: map[pair]meeting{}, unread: map[string]error{},
		challenged: map[string]bool{}, unscanned: map[string]bool{}, signatures: map[string]string{},
	}
}

func (o *observer) locked(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
}

// use needs the lock.
func (o *observer) use(k *key, service string) *use {
	if o.uses[k] == nil {
		o.uses[k] = map[string]*use{}
	}
	o.uses[k][service] = cmp.Or(o.uses[k][service], &use{})
	return o.uses[k][service]
}

func serviceName(hostPort string) string {
	return strings.TrimSuffix(strings.ToLower(hostPort), ":443")
}

// Connect implements tap.Observer.
func (o *observer) Connect(service string) func(error) {
	o.running.Add(1)
	service = serviceName(service)
	o.locked(func() { delete(o.challenged, service) })
	return func(unread error) {
		defer o.running.Done()
		o.mu.Lock()
		defer o.mu.Unlock()
		switch challenged := errors.Is(unread, tap.ErrChallenged); {
		case challenged && len(o.challenged) < maxNoted: // any local user can cause these
			o.challenged[service] = true
		case !challenged && unread != nil:
			o.unread[service] = unread
		}
	}
}

// Serve implements tap.Observer.
func (o *observer) Serve(w http.ResponseWriter, r tap.Request, next http.Handler) {
	o.running.Add(1)
	defer o.running.Done()
	r.Service, r.Request = serviceName(r.Service), r.Clone(r.Context())
	answer := &response{ResponseWriter: w, observer: o, sent: io.Discard}
	o.locked(func() { answer.calls = o.noteHead(r) })
	defer answer.finish()
	for _, c := range answer.calls { // only asking as the broker does shows whether the service compresses anyway
		r.Header["Accept-Encoding"] = c.brokered.Sent.Header["Accept-Encoding"]
	}
	if r.ContentLength != 0 {
		parts := partsOf(answer.calls, o.all)
		copied := o.search(r.Service, r.Header.Get("Content-Encoding"), slices.AppendSeq(slices.Clone(o.keys), maps.Keys(parts)), func(k *key, credential bool) {
			if whole := parts[k]; whole != nil {
				whole.partInBody = true
				return
			}
			u := o.use(k, r.Service)
			u.stray, u.needed = cmp.Or(u.stray, inBody), u.needed || credential
		})
		defer copied.CloseWithError(io.ErrUnexpectedEOF) // the service may answer before it has the whole body
		form := o.searchForm(r)
		defer form.CloseWithError(io.ErrUnexpectedEOF)
		r.Body = body{body{r.Body, copied}, form}
	}
	if r.Header.Get("Upgrade") != "" {
		r.Header.Del("Sec-WebSocket-Extensions") // no compression, as with a broker
		copied := o.search(r.Service, webSocket, o.keys, func(k *key, _ bool) { o.use(k, r.Service).block("gets it in a WebSocket message") })
		defer func() { _ = copied.Close() }()
		answer.sent = copied
	}
	next.ServeHTTP(answer, r.Request)
}

// noteHead notes the keys in a request's URL and headers, and returns a call for each of its credentials.
func (o *observer) noteHead(r tap.Request) (calls []*call) {
	o.noteCookies(r)
	fields := fieldsOf(r)
	o.noteSignature(r.Service, fields...)
	var present []credential
	for _, k := range o.keys {
		if slices.ContainsFunc(fields, k.isInField) {
			present = append(present, credential{k, o.notePlaces(k, r.Service, fields)})
		}
	}
	for _, own := range present {
		k, u := own.key, o.use(own.key, r.Service)
		if len(own.places) == 0 {
			if r.Brokered && !k.hidden() {
				u.block("gets it together with a hidden key, in a place that the broker can't fill")
			}
			u.needed = u.needed || r.Bound // the broker would get this request, and refuse it
			continue
		}
		for _, other := range o.all {
			if other.needle != k.needle && other.isIn(r.Path) && visibility.HasSecretName(other.GetPath()) {
				u.block("also gets " + other.GetPath() + " in the path, which the audit would record")
			}
		}
		if c := o.rehearseAmong(r, own, present); c != nil {
			c.noteDerived(fields, o.all)
			calls = append(calls, c)
		}
	}
	return calls
}

func (k *key) isInField(f field) bool {
	return strings.Contains(f.text, k.needle) || strings.Contains(unescape(f.text), k.needle)
}

// notePlaces notes a key in the fields of one request, and returns the places where it is a credential.
func (o *observer) notePlaces(k *key, service string, fields []field) (places []place) {
	for _, f := range fields {
		if !k.isInField(f) {
			continue
		}
		u := o.use(k, service)
		switch p, ok := f.holds(k.needle); {
		case f.what == basicUser:
			if strings.Index(f.text, k.needle) <= strings.Index(f.text, ":") { // a key may be USER:PASSWORD
				u.block("takes it as " + basicUser)
			}
		case !ok:
			u.stray, u.needed = f.what, u.needed || f.isForCredentials()
		case slices.ContainsFunc(o.all, p.reveals):
			u.block("takes it after another secret, which its binding would reveal")
		case targets.HasToken(p.prefix):
			u.block("takes it after a path segment that may be secret, which its binding would reveal")
		default:
			places, u.places = noted(places, p), noted(u.places, p)
		}
	}
	return places
}

func noted[T comparable](list []T, v T) []T {
	if len(list) == maxNoted || slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}

// search scans what is written to the pipe until that is closed, and calls note with the lock for each of the keys in it.
func (o *observer) search(service, encoding string, keys []*key, note func(k *key, credential bool)) *io.PipeWriter {
	r, w := io.Pipe()
	o.running.Go(func() {
		if scan(r, encoding, keys, func(k *key, credential bool) { o.locked(func() { note(k, credential) }) }) != nil {
			o.locked(func() { o.unscanned[service] = true })
		}
		_ = r.Close()
	})
	return w
}

// body copies what is read from it. A search that has ended does not fail the request.
type body struct {
	io.ReadCloser
	copied *io.PipeWriter
}

func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if _, _ = b.copied.Write(p[:n]); err != nil {
		b.copied.CloseWithError(err)
	}
	return n, err
}

package hide

import (
	"cmp"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/fsm/binding"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/tap"
)

// maxTargets is how many targets a cluster accepts in one binding.
const maxTargets = binding.MaxTargets

// call is a watched request with a key, beside what the broker would make of it if the key were hidden. The broker's code says
// what would change, and this package only judges whether the program would notice.
type call struct {
	*use
	key      *key
	target   *hexrv1.Target
	watched  tap.Request
	brokered tap.Call
}

// rehearse notes how the broker would break a request if one of its keys were hidden, and the others too. It returns nil if that
// would not be sent.
func (u *use) rehearse(r tap.Request, own credential, others []credential) *call {
	target := own.target(r.Service)
	if target == nil {
		u.block("takes it in several places")
		return nil
	}
	hidden, places := withPlaceholder(r, own.key, own.places), own.places
	used := map[string]client.Used{own.key.GetPath(): {Target: target, Value: client.NewValue([]byte(own.key.needle))}}
	for _, other := range others { // without their values, so that the call's mask shows only its own key
		hidden, places = withPlaceholder(hidden, other.key, other.places), slices.Concat(places, other.places)
		used[other.key.GetPath()] = client.Used{Target: other.boundTarget(r.Service)}
	}
	brokered, err := broker.Rehearse(hidden.Request, "/"+r.Service+hidden.Path, used)
	if err == nil {
		err = checkUse(target, r.Method, brokered.Path)
	}
	if err != nil {
		u.block("gets it in a request that the broker refuses: " + withoutRemedy(err))
		return nil
	}
	c := &call{u, own.key, target, r, brokered}
	c.compareHeaders(places)
	c.compareQueries()
	return c
}

// withoutRemedy leaves out a refusal's advice to make a key readable, since this one still is.
func withoutRemedy(err error) string {
	if e, ok := errors.AsType[*client.Error](err); ok && strings.Contains(e.Message, wire.MakeReadable) {
		why, _, _ := strings.Cut(e.Message, ". ")
		return why
	}
	return err.Error()
}

// withPlaceholder returns the request that the program would send if the key were hidden.
func withPlaceholder(r tap.Request, k *key, places []place) tap.Request {
	hidden := r
	hidden.Request = r.Clone(r.Context())
	for _, at := range places {
		switch text := at.before + wire.Placeholder(k.GetPath()); at.kind {
		case hexrv1.Place_QUERY:
			others := slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), func(field string) bool { return unescape(field) == at.name+"="+k.needle })
			hidden.URL.RawQuery = strings.Join(append(others, url.QueryEscape(at.name)+"="+text), "&")
		case hexrv1.Place_PATH:
			segments := strings.Split(hidden.Path, "/")
			segments[strings.Count(at.prefix, "/")+1] = text
			hidden.Path = strings.Join(segments, "/")
		default:
			hidden.Header.Set(at.header(), text)
		}
	}
	return hidden
}

// checkUse applies the rules by which the cluster answers the broker.
func checkUse(t *hexrv1.Target, method, path string) error {
	op := &fsmpb.Use{Method: method, Host: t.GetHost(), Port: cmp.Or(t.GetPort(), 443), UrlPath: path}
	target := &fsmpb.Target{Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix(), Before: t.GetBefore()}
	if t.GetPlace() == hexrv1.Place_PATH {
		target.Place = fsmpb.Target_PLACE_PATH
	}
	if (binding.Matcher{EncodedDots: true}).TargetFor(&fsmpb.Binding{Targets: []*fsmpb.Target{target}}, op) == nil {
		return errors.New("no binding allows its method, or a path that servers may read in different ways")
	}
	return binding.CheckUse(op)
}

// optionalHeader concerns only one connection, or makes an offer that any service may decline.
var optionalHeader = regexp.MustCompile(`^(Connection|Keep-Alive|Te|Proxy-.*|Hexr-.*|Upgrade|Http2-Settings|If-Range|Accept-(Charset|Encoding)|Sec-Websocket-Extensions)$`)

// compareHeaders assumes that the service needs every header, unless that is known to be dispensable.
func (c *call) compareHeaders(places []place) {
	for _, name := range slices.Sorted(maps.Keys(c.watched.Header)) {
		values := c.watched.Header[name]
		switch text := strings.Join(values, ""); {
		case slices.Equal(values, c.brokered.Sent.Header[name]), text == "", optionalHeader.MatchString(name):
		case len(values) == 1 && slices.ContainsFunc(places, func(p place) bool { return p.header() == name }):
		case strings.HasSuffix(name, "Range") && c.brokered.ServesRange:
		case strings.Contains(name, "-Method") && text == c.watched.Method:
		case name == "Cookie":
			if len(sessionCookies(c.watched.Header)) > 0 {
				c.block("also gets a cookie, such as a login's, which the broker would drop")
			}
		default:
			c.block("also gets a different " + name + " header, which the broker would drop")
		}
	}
	if len(c.watched.Trailer) > len(c.brokered.Sent.Trailer) {
		c.block("also gets trailers, which the broker would drop")
	}
}

func (c *call) compareQueries() {
	watched, sent := c.watched.URL.Query(), c.brokered.Sent.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(watched)) {
		if len(sent[name]) < len(slices.Compact(watched[name])) && !strings.Contains(name, c.key.needle) {
			c.block("also gets the query parameter " + name + ", which the broker would drop")
		}
	}
}

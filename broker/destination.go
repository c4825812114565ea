package broker

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/presets"
)

// destination is where a request goes. Its host is judged by the cluster, dialled, verified by TLS and
// sent as Host. The Host of the program's own request decides nothing.
type destination struct {
	host string
	port uint32
	path string // as it is sent: judged byte for byte
}

// parseDestination reads /HOST[:PORT]/PATH[?QUERY].
func parseDestination(uri string) (destination, error) {
	uri, query, _ := strings.Cut(uri, "?")
	if _, err := url.ParseQuery(query); err != nil || strings.Contains(query, "#") { // services differ in how they read it, and net/http would drop such fields
		return destination{}, wire.BadURL("the URL's query has a ;, a # or a % that must be percent-encoded")
	}
	rest, ok := strings.CutPrefix(uri, "/")
	if !ok {
		return destination{}, wire.BadURL("the URL's path must be /HOST/PATH, such as /api.openai.com/v1/models")
	}
	host, path, _ := strings.Cut(rest, "/")
	if !wire.HostAndPort.MatchString(host) {
		return destination{}, wire.BadURL("the URL's path must begin with a host in ASCII, such as /api.openai.com/v1/models")
	}
	to := destination{host: strings.ToLower(host), port: 443, path: "/" + path}
	if name, port, ok := strings.Cut(to.host, ":"); ok {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return destination{}, wire.BadURL("the port after the host must be 1 to 65535")
		}
		to.host, to.port = name, uint32(n)
	}
	to.path = presets.Versioned(to.host, to.path) // before the cluster checks it
	if u, err := to.url(); err != nil || u.EscapedPath() != to.path {
		return destination{}, wire.ErrRawPath
	}
	return to, nil
}

// service returns HOST:PORT.
func (d destination) service() string { return d.host + ":" + strconv.Itoa(int(d.port)) }

func (d destination) url() (*url.URL, error) {
	path, err := url.PathUnescape(d.path)
	host := d.host
	if d.port != 443 {
		host = d.service()
	}
	return &url.URL{Scheme: "https", Host: host, Path: path, RawPath: d.path}, err
}

// address aims a request at the destination, and leaves its query as it is.
func (d destination) address(out *http.Request) {
	u, _ := d.url() // parseDestination has tried it
	u.RawQuery = out.URL.RawQuery
	out.URL, out.Host = u, u.Host
}

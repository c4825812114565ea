// Package egress opens connections through a company's proxy, and finds that proxy in the user's shell.
package egress

import (
	"cmp"
	"net"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// Proxy is a forward proxy. The zero value is no proxy.
type Proxy struct {
	URL     string `json:"url"`      // as in HTTPS_PROXY; it may hold a password
	NoProxy string `json:"no_proxy"` // as in NO_PROXY
	DNS     bool   `json:"dns"`      // the proxy may resolve names, so that hexrd cannot check their addresses
}

// Error is a failure to use a proxy. It quotes neither the proxy's URL nor its response, so a program may see it.
type Error string

func (e Error) Error() string { return string(e) }

// RefusedAdvice is the remedy for a host that a company's proxy refuses.
const RefusedAdvice = "have it allow the host, or add the host's name to your shell's NO_PROXY or the broker's --upstream-no-proxy"

const errURL Error = "the proxy's URL must be http://, https:// or socks5://[USER:PASSWORD@]HOST:PORT, with a percent-encoded user and password"

var defaultPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

// parse returns the URL with a scheme and a port.
func (p Proxy) parse() (*url.URL, error) {
	text := strings.TrimSpace(p.URL)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	// After a raw /, ? or # in a password, the user would pass for the host.
	if err != nil || u.Hostname() == "" || defaultPorts[u.Scheme] == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return nil, errURL
	}
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return nil, errURL
	}
	u.Host = net.JoinHostPort(u.Hostname(), port)
	return u, nil
}

// Validate checks the URL, if there is one.
func (p Proxy) Validate() (err error) {
	if p.URL != "" {
		_, err = p.parse()
	}
	return err
}

// Covers reports whether connections to HOST:PORT use the proxy. Those to localhost and loopback addresses never do.
func (p Proxy) Covers(addr string) bool {
	if p.URL == "" {
		return false
	}
	exempt := Entries(p.NoProxy)
	for i, entry := range exempt {
		exempt[i] = HostOf(entry)
	}
	rules := httpproxy.Config{HTTPSProxy: "any", NoProxy: strings.Join(exempt, ",")}
	via, _ := rules.ProxyFunc()(&url.URL{Scheme: "https", Host: addr}) // it fails only for http
	return via != nil
}

// Entries splits a NO_PROXY.
func Entries(noProxy string) []string { return strings.Fields(strings.ReplaceAll(noProxy, ",", " ")) }

// HostOf returns what an entry of NO_PROXY exempts. httpx takes URLs there, and curl applies .example.com to example.com too.
func HostOf(entry string) string {
	if _, rest, isURL := strings.Cut(entry, "://"); isURL {
		entry, _, _ = strings.Cut(rest, "/")
	}
	return strings.TrimPrefix(entry, ".")
}

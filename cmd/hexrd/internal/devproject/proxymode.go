package devproject

import (
	"cmp"
	"errors"
	"strconv"
)

// ProxyMode says what leads a program's requests to the broker. It is the value of --proxy.
type ProxyMode string

const (
	ProxyOff  ProxyMode = ""     // base URLs
	ProxyOn   ProxyMode = "true" // base URLs, the HTTPS proxy and the hooks
	ProxyOnly ProxyMode = "only" // the HTTPS proxy and the hooks
)

// Proxies reports whether hexrd is the program's HTTPS proxy.
func (m ProxyMode) Proxies() bool { return m != ProxyOff }

// SetsBaseURLs reports whether hexrd points base URLs at the front.
func (m ProxyMode) SetsBaseURLs() bool { return m != ProxyOnly }

// WithProxy turns the proxy on, and leaves the base URLs as they are.
func (m ProxyMode) WithProxy() ProxyMode { return cmp.Or(m, ProxyOn) }

// Flag returns the flag that selects m.
func (m ProxyMode) Flag() string {
	if m == ProxyOn {
		return "--proxy"
	}
	return "--proxy=" + m.String()
}

func (m ProxyMode) String() string { return cmp.Or(string(m), "false") }

// Type makes pflag's help show no argument, since a value needs an equals sign.
func (ProxyMode) Type() string { return "bool" }

// Set accepts "only", and every spelling of a boolean flag.
func (m *ProxyMode) Set(text string) error {
	switch on, err := strconv.ParseBool(text); {
	case text == string(ProxyOnly):
		*m = ProxyOnly
	case err != nil:
		return errors.New("use only, true or false")
	case on:
		*m = ProxyOn
	default:
		*m = ProxyOff
	}
	return nil
}

// ProxyMode returns the mode that the project remembers.
func (p Project) ProxyMode() ProxyMode {
	switch {
	case p.ProxyOnly:
		return ProxyOnly
	case p.Proxy:
		return ProxyOn
	}
	return ProxyOff
}

// SetProxyMode makes the project remember m as the user's choice.
func (p *Project) SetProxyMode(m ProxyMode) {
	p.Proxy, p.ProxyOnly, p.ProxyAssumed = m.Proxies(), m == ProxyOnly, false
}

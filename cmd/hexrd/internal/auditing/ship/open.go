package ship

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// Options say how rows are sent.
type Options struct {
	Format string // json or ocsf
	CA     string // a PEM file with the CAs of the receiver; empty: the system's
	Plain  bool   // no TLS, also to other machines
}

// Open makes a receiver of an address: file:/PATH, syslog://HOST:PORT or otlp://HOST:PORT. It connects when rows are sent.
func Open(to string, o Options) (Receiver, error) {
	encode, ok := formats[o.Format]
	if !ok {
		return nil, fmt.Errorf("format %q: use json or ocsf", o.Format)
	}
	if path, ok := strings.CutPrefix(to, "file:"); ok {
		if path == "" || strings.HasPrefix(path, "//") && !strings.HasPrefix(path, "///") { // a file is on no host
			return nil, errAddress
		}
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file: specify one, or use `hexrd audit tail -o json` for a pipe", path)
		}
		return &file{path, encode}, nil
	}
	u, err := url.Parse(to)
	if err != nil || u.Port() == "" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.User != nil {
		return nil, errAddress
	}
	secure, err := o.tls(u.Hostname())
	if err != nil {
		return nil, err
	}
	switch u.Scheme {
	case "syslog":
		return &syslog{u.Host, secure, encode}, nil
	case "otlp":
		return openOTLP(u.Host, secure, encode)
	}
	return nil, errAddress
}

var errAddress = errors.New("use file:/PATH, syslog://HOST:PORT or otlp://HOST:PORT")

// tls is nil for a receiver on this machine, unless its CA is named: nobody else hears what is sent to it.
func (o Options) tls(host string) (*tls.Config, error) {
	if ip := net.ParseIP(host); o.Plain || o.CA == "" && (host == "localhost" || ip.IsLoopback()) {
		return nil, nil
	}
	c := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if o.CA == "" {
		return c, nil
	}
	pem, err := textfile.Read(o.CA)
	if err != nil {
		return nil, err
	}
	if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no PEM certificate", o.CA)
	}
	return c, nil
}

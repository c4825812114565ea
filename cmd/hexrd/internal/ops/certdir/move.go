package certdir

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// move is a change of a node's address. The zero value changes nothing.
type move struct {
	dir      string // the node's
	from, to string // HOST:PORT; from is empty if the node has no config file
}

// planMove takes the old address from the node's config file. An address without a port keeps the old port.
func planMove(certs []Certificate, address string) (move, error) {
	if address == "" {
		return move{}, nil
	}
	if len(certs) != 1 || certs[0].caller.Class != fsm.ClassNode {
		return move{}, errors.New("--advertise needs the directory of exactly one node")
	}
	host, port, err := splitAddress(address)
	if err != nil {
		return move{}, err
	}
	from, err := advertised(certs[0].Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return move{}, err
	}
	if _, oldPort, err := net.SplitHostPort(from); err == nil && strings.Trim(address, "[]") == host {
		port = oldPort
	}
	return move{certs[0].Dir, from, net.JoinHostPort(host, strings.TrimLeft(port, "0"))}, nil // `hexrd members` may show a leading 0
}

// rename replaces the old host in a certificate, and keeps the others, such as a load balancer's.
func (m move) rename(subject *x509.Certificate) {
	if m.to == "" {
		return
	}
	from, _, _ := net.SplitHostPort(m.from)
	to, _, _ := net.SplitHostPort(m.to)
	for _, host := range []string{from, to} {
		subject.DNSNames = slices.DeleteFunc(slices.Clone(subject.DNSNames), func(name string) bool { return strings.EqualFold(name, host) })
		subject.IPAddresses = slices.DeleteFunc(slices.Clone(subject.IPAddresses), net.ParseIP(host).Equal)
	}
	addHost(subject, to)
}

// record changes the node's config file, from which contexts and new nodes take its address. It keeps comments and other settings.
func (m move) record() error {
	if m.from == "" || m.from == m.to {
		return nil
	}
	file := filepath.Join(m.dir, configFile)
	data, err := textfile.ReadRegular(file)
	if err != nil {
		return err
	}
	var config yaml.Node
	if err := yamlfile.Unmarshal(data, &config); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	m.replaceIn(&config)
	if data, err = yaml.Marshal(&config); err != nil {
		return err
	}
	return durable.WriteFile(file, data)
}

func (m move) replaceIn(n *yaml.Node) {
	_, oldPort, _ := net.SplitHostPort(m.from)
	_, port, _ := net.SplitHostPort(m.to)
	switch n.Value {
	case m.from:
		n.Value = m.to
	case ":" + oldPort:
		n.Value = ":" + port
	}
	for _, child := range n.Content {
		m.replaceIn(child)
	}
}

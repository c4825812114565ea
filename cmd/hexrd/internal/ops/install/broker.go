package install

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// renewsBroker reports whether the plan gives a broker a new certificate and changes none of its settings. A running broker reloads
// its identity's files.
func (p *plan) renewsBroker(dir string) bool {
	changes := func(name string) bool { return !p.has(path.Join(dir, name), p.src.files[name]) }
	for name := range p.src.files {
		if changes(name) && !slices.Contains([]string{certdir.CertFile, certdir.KeyFile, certdir.BundleFile}, name) {
			return false
		}
	}
	return strings.HasPrefix(certdir.ClassOf(p.src.id), "broker") && changes(certdir.CertFile) && len(p.Command)+len(p.Addrs) == 0
}

// withOwnSocket adds --listen to the command of a further broker, which can't write to the directory of the default socket.
func (p *plan) withOwnSocket(name string, command []string) []string {
	unit := p.unitOf(name)
	listen, _ := p.variable(unit, "HEXRD_LISTEN")
	listenTLS, _ := p.variable(unit, "HEXRD_LISTEN_TLS")
	chosen := cmp.Or(listen, listenTLS, flagValue(command, "--listen"), flagValue(command, "--listen-tls"))
	if kindOf(command) != "broker" || chosen != "" || p.allows(unit, "/run/hexrd-broker") {
		return command
	}
	socket := "/run/hexrd-" + name + "/broker.sock"
	p.say("note: this broker's agents need " + environ.BrokerEnv + "=" + socket)
	return append(command, "--listen", socket)
}

package install

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// identityDropIn replaces the unit's Workload API with files. The service of an installation by hand keeps its NAME.env.
const identityDropIn = `WorkingDirectory=/etc/hexrd-%i
UnsetEnvironment=SPIFFE_ENDPOINT_SOCKET
Environment=HEXR_CERT_FILE=/etc/hexrd-%i/cert.pem HEXR_KEY_FILE=/etc/hexrd-%i/key.pem HEXR_CA_FILE=/etc/hexrd-%i/ca.pem
EnvironmentFile=
EnvironmentFile=-/etc/hexrd/%i.env
EnvironmentFile=-/etc/hexrd-%i/env`

// services are the commands that run as a service, with the default name of each.
var services = map[string]string{
	"backup run": "backup", "broker": "broker", "oidc sync": "keysync", "audit archive": "archive", "audit ship": "ship", "audit witness": "witness",
}

// service keeps the command and the addresses in drop-ins of their own, so that a renewal needs neither.
func (p *plan) service() error {
	name, err := p.serviceName()
	if err != nil {
		return err
	}
	command, login, err := splitLogin(p.Command)
	if err != nil {
		return err
	}
	if err := p.prepareEnv("/etc/hexrd-" + name); err != nil {
		return err
	}
	unit := "hexrd@" + name + ".service"
	dropIn := func(subject string) string { return dropInOf(name, subject) }
	set := func(subject, lines string) {
		p.put(file{dropIn(subject), []byte("# Written by hexrd install.\n[Service]\n" + lines + "\n"), "root", 0o644})
	}
	if err := p.base("hexrd-"+name, "hexrd@.service"); err != nil {
		return err
	}
	set("identity", identityDropIn)
	if len(p.Command) > 0 {
		p.checkOutputs(name)
		command = p.withOwnSocket(name, command)
		set("command", "ExecStart=\nExecStart="+commandLine(command))
		if private := path.Join(unitDir, unit+".d", "proxy.env"); login != "" || p.exists(private) {
			p.put(file{private, []byte(login), "root", 0o600})
			set("proxy", "EnvironmentFile="+private) // its name sorts after the identity's, which resets that list
		}
	} else if !p.exists(dropIn("command")) {
		return errNoCommand
	}
	if len(p.Addrs) > 0 || !p.exists(dropIn("addr")) {
		addrs, err := p.addresses()
		if err != nil {
			return err
		}
		set("addr", "Environment="+quote("HEXR_ADDR="+strings.Join(addrs, ",")))
	}
	verb := "restart"
	if p.renewsBroker("/etc/hexrd-" + name) {
		verb = "start"
	}
	p.launch(verb, unit)
	p.checkServiceCertificate(name)
	return nil
}

func dropInOf(service, subject string) string {
	return path.Join(unitDir, "hexrd@"+service+".service.d", "10-"+subject+".conf")
}

var errNoCommand = errors.New("give the service's command after --: backup run, broker, oidc sync, audit archive, audit ship or audit witness, each with its flags")

// A user's name has at most 31 characters.
var validName = lazyregexp.New(`^[a-z][a-z0-9-]{0,24}$`)

// kindOf returns the default name of a command's service, or "".
func kindOf(command []string) string {
	for prefix, name := range services {
		if strings.HasPrefix(strings.Join(command, " ")+" ", prefix+" ") {
			return name
		}
	}
	return ""
}

func (p *plan) serviceName() (string, error) {
	byCommand := kindOf(p.Command)
	name := cmp.Or(p.Name, byCommand)
	switch installed := p.servicesWithIdentity(); {
	case byCommand == "" && len(p.Command) > 0, name == "" && len(installed) == 0:
		return "", errNoCommand
	case name == "" && len(installed) > 1:
		return "", fmt.Errorf("the services %s share this identity: install it for each, with --name", strings.Join(installed, " and "))
	case name == "":
		return installed[0], nil
	case !validName.MatchString(name):
		return "", errors.New("--name takes up to 25 characters of a-z, 0-9 and -, and starts with a letter")
	}
	return name, nil
}

func (p *plan) servicesWithIdentity() (names []string) {
	prefix := p.at("/etc/hexrd-")
	dirs, _ := filepath.Glob(prefix + "*") // fails only for a malformed pattern
	for _, dir := range dirs {
		if installed, err := idIn(dir); err == nil && installed == p.src.id {
			names = append(names, strings.TrimPrefix(dir, prefix))
		}
	}
	return names
}

func (p *plan) addresses() ([]string, error) {
	addrs := p.Addrs
	if len(addrs) == 0 {
		config, _ := parseNodeConfig([]byte(p.textOf(path.Join(nodeDir, configFile)))) // the node reports a broken file
		addrs = config.Join
	}
	if len(addrs) == 0 {
		return nil, errors.New("set --addr to the nodes, as in --addr node1:7443,node2:7443,node3:7443")
	}
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("the address %q is not HOST:PORT", addr)
		}
	}
	return addrs, nil
}

// commandLine returns a value for ExecStart. The colon turns off the expansion of variables.
func commandLine(args []string) string {
	line := []string{":" + program}
	for _, arg := range args {
		line = append(line, quote(arg))
	}
	return strings.Join(line, " ")
}

// quote makes text one word of a unit file, whose escapes are also Go's. A % would start a specifier.
func quote(text string) string { return strings.ReplaceAll(strconv.Quote(text), "%", "%%") }

package install

import (
	"cmp"
	"fmt"
	"path"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// checkServiceCertificate warns if a service's command or variables name another certificate than the one that is being installed.
func (p *plan) checkServiceCertificate(name string) {
	unit, dir := p.unitOf(name), "/etc/hexrd-"+name
	again := "hexrd install " + dir + " --name " + name
	if cert := flagValue(unit["ExecStart"], "--cert"); cert != "" {
		p.warnOfCertificate(dir, cert, "on that machine, run `"+again+" -- COMMAND` without --cert and --key")
	} else if cert, file := p.variable(unit, client.CertFileEnv); cert != "" {
		p.warnOfCertificate(dir, cert, fmt.Sprintf("remove %s and %s from %s, and run `%s` on that machine", client.CertFileEnv, client.KeyFileEnv, cmp.Or(file, "your drop-in"), again))
	}
}

func (p *plan) checkNodeCertificate() {
	file := path.Join(nodeDir, configFile)
	if config, _ := parseNodeConfig([]byte(p.textOf(file))); config.Cert != "" {
		p.warnOfCertificate(nodeDir, config.Cert, "in "+file+", set cert and key to the files in "+nodeDir+", and restart the node")
	}
}

// warnOfCertificate only warns, because other software may keep that file current.
func (p *plan) warnOfCertificate(dir, used, remedy string) {
	if installed := path.Join(dir, certdir.CertFile); p.resolve(dir, used) != p.resolve(dir, installed) {
		p.say(fmt.Sprintf("warning: the unit uses the certificate %q instead of %s, so renewals don't reach it: %s", used, installed, remedy))
	}
}

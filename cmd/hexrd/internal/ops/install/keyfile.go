package install

import (
	"path"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

const defaultKeyFile = nodeDir + "/wrapper.key"

// warnOfKeyFile says what a key file does not protect. A renewal only delivers certificates, so it does not repeat that.
func (p *plan) warnOfKeyFile() {
	if !p.Renewal && p.hasKeyFile() {
		p.say("warning: this node has a key file, so a stolen disk with that file and the data reveals every secret: " +
			`switch to a KMS key or a TPM, and delete the file (see "Unsealing" in docs/operations.md)`)
	}
}

// hasKeyFile reports whether the node has a key file, or will create one.
func (p *plan) hasKeyFile() bool {
	if p.exists(defaultKeyFile) { // a node keeps its unsealers when its settings change
		return true
	}
	names := p.configuredUnsealers()
	return len(names) == 0 || slices.ContainsFunc(names, certdir.IsKeyFile)
}

func (p *plan) configuredUnsealers() []string {
	if list, _ := p.variable(settings{}.read(p.unitText("hexrd.service")), "HEXRD_UNSEAL"); list != "" {
		return strings.Split(list, ",")
	}
	return parseNodeConfig([]byte(p.textOf(path.Join(nodeDir, configFile)))).Unseal
}

package install

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// checkVacant fails if a user's directory has another identity than the source's.
func (p *plan) checkVacant(owner string) error {
	dir := path.Join("/etc", owner)
	old, err := idIn(p.at(dir))
	if err != nil || old == p.src.id { // checkAgainst reports a directory that it can't read
		return nil
	}
	taken := fmt.Sprintf("%s belongs to %s, not to %s", dir, old, p.src.id)
	name, isService := strings.CutPrefix(owner, "hexrd-")
	if !isService {
		return fmt.Errorf("%s, and a machine runs one node. To reuse this machine, remove %s from its cluster, stop it, and move %s and /var/lib/hexrd away",
			taken, path.Base(old.Path()), dir)
	}
	advice := fmt.Sprintf("%s: to run both, add `--name %s`", taken, p.spareName(name))
	if strings.HasPrefix(certdir.ClassOf(old), "broker/") && certdir.ClassOf(old) != certdir.ClassOf(p.src.id) { // its tenant would lose its broker
		return errors.New(advice)
	}
	return fmt.Errorf("%s. To replace that identity instead, move its %s away first", advice, certdir.CertFile)
}

// spareName returns the name under which this identity already runs this kind of command, or else an unused one.
func (p *plan) spareName(taken string) string {
	for _, name := range p.servicesWithIdentity() {
		if command := p.unitOf(name)["ExecStart"]; len(command) > 0 && kindOf(command[1:]) == kindOf(p.Command) {
			return name
		}
	}
	_, tenant, _ := strings.Cut(certdir.ClassOf(p.src.id), "/")
	name := taken + "-" + cmp.Or(tenant, path.Base(p.src.id.Path()))
	for n := 2; !validName.MatchString(name) || p.exists("/etc/hexrd-"+name); n++ {
		name = fmt.Sprintf("%s-%d", cmp.Or(kindOf(p.Command), "service"), n)
	}
	return name
}

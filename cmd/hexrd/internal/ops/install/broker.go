package install

import (
	"path"
	"slices"
	"strings"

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

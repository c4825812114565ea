package front

import (
	"net/http"
	"strings"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// serviceName matches a HOST[:PORT] that is safe in a suggested command.
var serviceName = lazyregexp.New(`^[a-z0-9._-]{1,253}(:\d{1,5})?$`)

// strayHeader marks a report from the hooks of `hexrd run`: the program has sent the header's placeholder to the request's Host.
// The front cannot see that itself, since it decrypts only the tunnels to bound hosts. A report needs the proxy's password.
const strayHeader = "Hexr-Stray"

// serveStray answers a hook's report.
func (f *Front) serveStray(w http.ResponseWriter, r *http.Request) {
	if _, hasKey := f.admit(r); !hasKey { // a stranger must not write to the user's terminal
		wire.WriteError(w, errStranger)
		return
	}
	service := strings.TrimSuffix(strings.ToLower(r.Host), ":443")
	for _, named := range wire.SecretsIn(r.Header.Get(strayHeader)) {
		path, _, _ := strings.Cut(named, "//")
		if _, known := f.cfg.URLRules[path]; known && f.cfg.Stray != nil && serviceName.MatchString(service) {
			f.failures.noteLine("stray placeholder", f.cfg.Stray(path, service), false)
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

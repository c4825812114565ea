package caller

import (
	"fmt"
	"io"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// WarnOfExpiry prints a line for each certificate file of roles, or else of c, that is due for renewal. It skips those that are
// invalid or have expired, since a call with them fails and says why.
func (c Caller) WarnOfExpiry(log io.Writer, roles ...Role) {
	if len(roles) == 0 && c.client.Socket == "" {
		roles = []Role{{cert: c.client.CertFile}}
	}
	for _, r := range roles {
		chain, _ := textfile.ReadRegular(r.cert)
		leaf, err := certpem.Leaf(chain)
		if now := time.Now(); err != nil || now.Before(issuetime.RenewBy(leaf.NotBefore, leaf.NotAfter)) || now.After(leaf.NotAfter) {
			continue
		}
		if id, err := x509svid.IDFromCert(leaf); err == nil {
			_, _ = fmt.Fprintf(log, "hexrd: warning: %s expires at %s. Renew it, for example with `hexrd cert renew %s` in the CA's directory, and replace that file\n",
				r.cert, leaf.NotAfter.Local().Format(time.DateTime), id.Path())
		}
	}
}

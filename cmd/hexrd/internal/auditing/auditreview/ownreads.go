package auditreview

import (
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// These details describe the uses with which hexrd's own commands read a hidden key. They send no request. A node's own detail for
// a use starts with "via", so no row has one of these before Describe.
const (
	ReadBack    = "read back by an import"
	Restored    = "restored to a file"
	Copied      = "read for another cluster"
	notCopied   = "not read for another cluster"
	notReadBack = "not read back by an import"
	notRestored = "not restored to a file"
)

// ownReads has the details by the broker's name.
var ownReads = map[string]struct{ granted, refused string }{
	dev.ImportBroker:  {ReadBack, notReadBack},
	dev.RestoreBroker: {Restored, notRestored},
	dev.CopyBroker:    {Copied, notCopied},
}

// Describe returns a row for people to read. For a read by an import or a restore, that is a copy with another detail.
// Call it only for a dev cluster's rows. In any other cluster, anybody's broker may have such a name.
func Describe(r *hexrv1.AuditRow) *hexrv1.AuditRow {
	rest, brokered := strings.CutPrefix(r.GetDetail(), "via ") // TENANT/BROKER REQUEST
	broker, _, _ := strings.Cut(rest, " ")
	_, name, _ := strings.Cut(broker, "/")
	details, own := ownReads[name]
	if !brokered || !own || r.GetOperation() != audit.OpUse.String() {
		return r
	}
	r = proto.CloneOf(r)
	if r.Detail = details.granted; r.Refused() {
		r.Detail = details.refused
	}
	return r
}

// OwnRead returns the detail that Describe gave a row, or "".
func OwnRead(r *hexrv1.AuditRow) string {
	for _, details := range ownReads {
		if d := r.GetDetail(); r.GetOperation() == audit.OpUse.String() && (d == details.granted || d == details.refused) {
			return d
		}
	}
	return ""
}

// InFilesTenant reports whether a scope or an agent's ID belongs to the tenant in which a dev cluster keeps rewritten files.
func InFilesTenant(scope string) bool { return hexrv1.SplitID(scope).Tenant == dev.FilesTenant }

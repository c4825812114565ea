package auditreview

import (
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

type secretUse struct {
	Put  time.Time  `json:"put"`
	Last *time.Time `json:"last_use,omitempty"`
}

// secretHistory is what the rows so far say about one secret. It outlives a deletion, so that a secret that comes back keeps
// its last use.
type secretHistory struct {
	secretUse
	version         uint64    // the current one
	ends            time.Time // when that version is destroyed; zero: never
	versionDeleted  bool      // that version, through Vault's API
	deleted, canary bool
}

// change follows the row of an operation that was granted.
func (h *secretHistory) change(r *hexrv1.AuditRow) {
	at := r.GetTime().AsTime()
	switch r.GetOperation() {
	case audit.OpPut.String():
		details := strings.Split(r.GetDetail(), ", ")
		*h = secretHistory{secretUse: h.secretUse, version: r.GetVersion(), canary: slices.Contains(details, audit.DetailCanary)}
		for _, detail := range details {
			if text, ok := strings.CutPrefix(detail, audit.DetailEnds); ok {
				after, _ := time.ParseDuration(text) // a node wrote it
				h.ends = at.Add(after)
			}
		}
	case audit.OpRotateCommit.String():
		if strings.HasPrefix(r.GetDetail(), audit.DetailRenewal) { // it keeps an expiry and a deletion
			h.version = r.GetVersion()
			return
		}
		*h = secretHistory{secretUse: h.secretUse, version: r.GetVersion()}
	case audit.OpDelete.String(), audit.OpUndelete.String():
		switch deleted := r.GetOperation() == audit.OpDelete.String(); {
		case r.GetDetail() != audit.DetailOneVersion:
			h.deleted = deleted
		case r.GetVersion() == h.version:
			h.versionDeleted = deleted
		}
	case audit.OpDestroy.String():
		if r.GetVersion() == 0 || r.GetVersion() == h.version { // 0 stands for all versions
			h.ends = at
		}
	}
}

// usable reports whether an agent could be using the secret at that time. Nobody is to use a canary.
func (h *secretHistory) usable(now time.Time) bool {
	return !h.deleted && !h.versionDeleted && !h.canary && (h.ends.IsZero() || now.Before(h.ends))
}

package quarantine

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

// verbs has the audited operations that change a secret.
var verbs = map[string]string{
	audit.OpPut.String(): "put", audit.OpRotateStage.String(): "put", audit.OpRotateCommit.String(): "put",
	audit.OpDelete.String(): "deleted", audit.OpUndelete.String(): "undeleted", audit.OpDestroy.String(): "destroyed",
}

// ledger is what one agent did while its sandboxes may have been running.
type ledger struct {
	Open    bool              `json:"open"`    // a sandbox may have caused the rows from Next on
	Next    uint64            `json:"next"`    // the first audit row that was not read
	Since   time.Time         `json:"since"`   // not after that row, since a query takes no index
	Secrets map[string]*entry `json:"secrets"` // by "PATH SCOPE"
}

// entry is the record of one secret. A program cannot make it grow.
type entry struct {
	First     uint64            `json:"first,omitempty"` // the versions from First to Last are held, except those in Accepted
	Last      uint64            `json:"last,omitempty"`
	Accepted  []uint64          `json:"accepted,omitempty"`
	Undeleted uint64            `json:"undeleted,omitempty"` // held even if it was accepted before its deletion
	Rows      map[string]uint64 `json:"rows"`                // the latest audit row, by verb
}

func (l *ledger) entry(v Version) *entry {
	key := v.GetPath() + " " + v.GetScope()
	if l.Secrets == nil {
		l.Secrets = map[string]*entry{}
	}
	if l.Secrets[key] == nil {
		l.Secrets[key] = &entry{Rows: map[string]uint64{}}
	}
	return l.Secrets[key]
}

func (e *entry) holds(version uint64) bool {
	return version == e.Undeleted || e.First <= version && version <= e.Last && !slices.Contains(e.Accepted, version)
}

func (e *entry) hold(version uint64) {
	e.First, e.Last = min(cmp.Or(e.First, version), version), max(e.Last, version)
}

func (e *entry) accept(version uint64) {
	if !slices.Contains(e.Accepted, version) {
		e.Accepted = append(e.Accepted, version)
	}
}

func (e *entry) forgetUndelete(version uint64) {
	if e.Undeleted == version {
		e.Undeleted = 0
	}
}

// read takes the agent's next audit row.
func (l *ledger) read(row *hexrv1.AuditRow) {
	if row.GetIndex() < l.Next {
		return
	}
	l.Next, l.Since = row.GetIndex()+1, row.GetTime().AsTime()
	verb := verbs[row.GetOperation()]
	if !l.Open || verb == "" || row.GetOutcome() != audit.Granted.String() {
		return
	}
	e := l.entry(row)
	switch verb {
	case "put":
		if slices.Contains(e.Accepted, row.GetVersion()) { // the user's own
			return
		}
		e.hold(row.GetVersion())
	case "undeleted":
		e.Undeleted = max(e.Undeleted, row.GetVersion()) // Vault's API can also undelete an earlier version
	}
	e.Rows[verb] = row.GetIndex()
}

// changesFrom describes what the agent did from an audit row on, as in "put A, B; deleted C (role writer)".
func (l *ledger) changesFrom(first uint64) string {
	var parts []string
	for _, verb := range []string{"put", "deleted", "undeleted", "destroyed"} {
		var names []string
		for _, key := range slices.Sorted(maps.Keys(l.Secrets)) {
			name, scope, _ := strings.Cut(key, " ")
			if role := scope[strings.LastIndex(scope, "/")+1:]; role != "*" {
				name += " (role " + role + ")"
			}
			if row, did := l.Secrets[key].Rows[verb]; did && row >= first {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			parts = append(parts, verb+" "+strings.Join(names, ", "))
		}
	}
	return strings.Join(parts, "; ")
}

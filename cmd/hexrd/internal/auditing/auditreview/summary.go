package auditreview

import (
	"cmp"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

// Summary counts audit rows as they come, oldest first. What it keeps grows with the callers, and with the secrets that
// they have put or used, also destroyed ones.
type Summary struct {
	since   time.Time
	now     time.Time // of the last row
	uses    map[use]*useCount
	secrets map[secretName]*secretHistory // those that were ever put
	refused map[string]int                // caller to paths that were only refused to it
}

type secretName struct {
	Scope string `json:"scope,omitempty"`
	Path  string `json:"path"`
}

type use struct {
	Caller   string `json:"caller"`
	TakenFor string `json:"taken_for,omitempty"` // the identity that a rule gave the caller
	secretName
	OwnRead string `json:"own_read,omitempty"` // see OwnRead; such reads have their own line, and count as no use
}

type useCount struct {
	Uses     int       `json:"uses"`
	Reads    int       `json:"reads"` // the uses in which the caller got the value, not a broker or a cloud
	Denied   int       `json:"denied"`
	NotFound int       `json:"not_found"`
	First    time.Time `json:"first"` // of the period
	Last     time.Time `json:"last"`
	New      bool      `json:"new"`    // the caller had never used it before
	Canary   bool      `json:"canary"` // the caller tried to read a canary
	before   bool      // it used it before the period
}

// A caller can ask for any number of paths that don't exist. The summary names this many, and counts the others in one line.
// It always names a canary, of which there are only as many as provisioners put.
const (
	maxRefusedPaths = 100
	otherPaths      = "(others)"
)

// NewSummary begins a summary of the time from since on. Rows of before tell what is new then.
func NewSummary(since time.Time) *Summary {
	return &Summary{since: since, uses: map[use]*useCount{}, secrets: map[secretName]*secretHistory{}, refused: map[string]int{}}
}

// Add counts the next row.
func (s *Summary) Add(r *hexrv1.AuditRow) {
	at, secret := r.GetTime().AsTime(), secretName{r.GetScope(), r.GetPath()}
	granted := r.GetOutcome() == audit.Granted.String()
	s.now = at
	switch op := r.GetOperation(); {
	case op == audit.OpGet.String(), op == audit.OpUse.String(), op == audit.OpIssueToken.String() && r.GetPath() != "": // a login has no path
		s.used(r, secret, at, granted)
	case granted:
		if op == audit.OpPut.String() && s.secrets[secret] == nil {
			s.secrets[secret] = &secretHistory{secretUse: secretUse{Put: at}}
		}
		if known := s.secrets[secret]; known != nil {
			known.change(r)
		}
	case slices.Contains(refusals, r.GetOutcome()):
		s.used(r, secret, at, false)
	}
}

// refusals are the outcomes that count against a caller in any operation.
var refusals = []string{audit.Denied.String(), audit.Blocked.String(), audit.Shadowed.String(), audit.Quota.String(), audit.Brokered.String()}

// used counts a use, or an attempt that was refused.
func (s *Summary) used(r *hexrv1.AuditRow, secret secretName, at time.Time, granted bool) {
	own := OwnRead(r)
	if known := s.secrets[secret]; granted && known != nil && own == "" {
		known.Last = &at
	}
	early := at.Before(s.since)
	if early && !granted {
		return
	}
	key := use{r.GetCaller(), r.GetTakenFor(), secret, own}
	n := s.uses[key]
	if n == nil && !granted {
		if s.refused[key.Caller]++; s.refused[key.Caller] > maxRefusedPaths && r.GetOutcome() != audit.Canary.String() {
			key.secretName = secretName{Path: otherPaths}
			n = s.uses[key]
		}
	}
	if n == nil {
		n = &useCount{}
		s.uses[key] = n
	}
	if early {
		n.before = true
		return
	}
	switch {
	case granted && own != "":
	case granted:
		n.New = !n.before
		n.Uses++
		if r.GetOperation() == audit.OpGet.String() {
			n.Reads++
		}
	case r.GetOutcome() == audit.NotFound.String():
		n.NotFound++
	default:
		n.Denied++
		n.Canary = n.Canary || r.GetOutcome() == audit.Canary.String()
	}
	if n.First.IsZero() {
		n.First = at
	}
	n.Last = at
}

// UsedSecret is how a caller used a secret in the period, or was refused it.
type UsedSecret struct {
	use
	useCount
}

// UnusedSecret is one that nobody used in the period.
type UnusedSecret struct {
	secretName
	secretUse
}

// Used lists the uses of the period, by caller and secret.
func (s *Summary) Used() []UsedSecret {
	used := []UsedSecret{}
	for key, n := range s.uses {
		if !n.Last.IsZero() {
			used = append(used, UsedSecret{key, *n})
		}
	}
	slices.SortFunc(used, func(a, b UsedSecret) int {
		return cmp.Or(cmp.Compare(a.Caller, b.Caller), cmp.Compare(a.TakenFor, b.TakenFor), a.compare(b.secretName), cmp.Compare(a.OwnRead, b.OwnRead))
	})
	return used
}

// Unused lists the secrets that nobody used in the period, and says of how many. It is right if all rows were added.
func (s *Summary) Unused() (unused []UnusedSecret, of int) {
	unused = []UnusedSecret{}
	for name, secret := range s.secrets {
		if !secret.usable(s.now) {
			continue
		}
		if of++; secret.Last == nil || secret.Last.Before(s.since) {
			unused = append(unused, UnusedSecret{name, secret.secretUse})
		}
	}
	slices.SortFunc(unused, func(a, b UnusedSecret) int { return a.compare(b.secretName) })
	return unused, of
}

func (n secretName) compare(o secretName) int {
	return cmp.Or(cmp.Compare(n.Path, o.Path), cmp.Compare(n.Scope, o.Scope))
}

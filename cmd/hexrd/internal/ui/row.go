package ui

import (
	"cmp"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// access is an audit row as the tables show it. The filter searches the same texts, so the two cannot disagree.
type access struct {
	Index     uint64
	Refused   bool
	Time      string
	Outcome   string // starts with "granted" or "refused"
	Caller    string
	Operation string
	Path      string
	Sight     *sight // nil: no value left the cluster
	Host      string
}

func accessOf(r *hexrv1.AuditRow) access {
	return access{
		Index: r.GetIndex(), Refused: r.Refused(), Time: clock(r.GetTime().AsTime(), time.Now()), Outcome: outcomeIn(r), Caller: who(r),
		Operation: r.GetOperation(), Path: r.GetPath(), Sight: sightIn(r), Host: hostIn(r),
	}
}

// has reports whether the row shows each of the words, which are in lower case.
func (a access) has(words []string) bool {
	sight := cmp.Or(a.Sight, &sight{})
	shown := strings.ToLower(strings.Join([]string{a.Time, a.Outcome, a.Caller, a.Operation, a.Path, sight.Text, a.Host}, " "))
	for _, word := range words {
		if !strings.Contains(shown, word) {
			return false
		}
	}
	return true
}

// clock adds the day to a time that is not today's.
func clock(t, now time.Time) string {
	if t = t.Local(); t.Format(time.DateOnly) != now.Format(time.DateOnly) {
		return t.Format("2 Jan 15:04:05")
	}
	return t.Format(time.TimeOnly)
}

func outcomeIn(r *hexrv1.AuditRow) string {
	switch {
	case r.Refused():
		return "refused: " + r.GetOutcome()
	case r.GetOutcome() == audit.Replayed.String():
		return "granted: " + r.GetOutcome()
	}
	return r.GetOutcome()
}

// who names a caller by what its rights follow from: acme/my-agent, operator ann, node n1. A person comes first, as in
// "ann@acme.com as acme/my-agent".
func who(r *hexrv1.AuditRow) string {
	if name := personIn(r.GetCaller()); name != "" {
		return name
	}
	id := cmp.Or(r.GetTakenFor(), r.GetCaller())
	if path, ok := strings.CutPrefix(hexrv1.SplitID(id).Path, "/"); ok {
		return classText(strings.TrimPrefix(path, "hexr/"))
	}
	return id
}

// personIn returns a person's name and class, or "" if the ID is not a person's.
func personIn(id string) string {
	person, class, ok := oidcid.ParsePerson(id)
	if !ok || class == "" {
		return hexrv1.Printable(person.String())
	}
	return hexrv1.Printable(person.String()) + " as " + classText(class)
}

func classText(path string) string {
	if role, ok := strings.CutPrefix(path, "agent/"); ok {
		return strings.TrimSuffix(role, "/main")
	}
	return strings.Replace(path, "/", " ", 1)
}

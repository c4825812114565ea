package auditreview

import (
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestCanariesAreNotUnused: nobody is to use a canary, whatever else the row of its put says.
func TestCanariesAreNotUnused(t *testing.T) {
	for detail, want := range map[string]int{"canary": 0, "canary, for a.example:443": 0, "for canary.example:443/canary": 1} {
		s := NewSummary(time.Time{})
		s.Add(&hexrv1.AuditRow{Operation: "put", Outcome: "granted", Path: "k", Detail: detail})
		if unused, _ := s.Unused(); len(unused) != want {
			t.Errorf("%q: %d unused secrets, want %d", detail, len(unused), want)
		}
	}
}

package auditreview

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func useVia(broker, outcome string) *hexrv1.AuditRow {
	return &hexrv1.AuditRow{Operation: "use", Outcome: outcome, Path: "k", Time: timestamppb.Now(), Detail: "via dev/" + broker + " GET a.test:443/v1"}
}

func TestDescribe(t *testing.T) {
	for want, r := range map[string]*hexrv1.AuditRow{
		"read back by an import": useVia("hexrd-import", "granted"),
		"restored to a file":     useVia("hexrd-restore", "granted"),
		"not restored to a file": useVia("hexrd-restore", "blocked"),
		"":                       useVia("hexrd-restore2", "granted"),
	} {
		if got := OwnRead(Describe(r)); got != want || OwnRead(r) != "" {
			t.Errorf("%s: got %q, want %q", r.GetDetail(), got, want)
		}
	}
}

func TestOwnReadsAreNoUses(t *testing.T) {
	s := NewSummary(time.Time{})
	s.Add(&hexrv1.AuditRow{Operation: "put", Outcome: "granted", Path: "k"})
	s.Add(Describe(useVia("hexrd-import", "granted")))
	s.Add(Describe(useVia("hexrd-restore", "granted")))
	if unused, _ := s.Unused(); len(unused) != 1 {
		t.Error("the key counts as used")
	}
	s.Add(Describe(useVia("dev", "granted")))
	used := s.Used()
	if len(used) != 3 || used[0].Uses != 1 || !used[0].New {
		t.Fatalf("%+v", used)
	}
	for i, want := range []string{ReadBack, Restored} {
		if u := used[i+1]; u.OwnRead != want || u.Uses != 0 || u.New {
			t.Errorf("%+v", u)
		}
	}
}

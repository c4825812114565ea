package system

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestOnlyANewClusterGetsAuditKeep runs the chart's Job. make test-machines covers `hexrd install`, which has the same rule.
func TestOnlyANewClusterGetsAuditKeep(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const plain, never, ninetyDays = "hexrd init --from .; ", "0s", "2160h0m0s"
	admin := hexrdAs("admin")
	export := "mkdir audit; hexrd cert issue /hexr/auditor/export; " + hexrdAs("export") + "audit archive --to audit/"
	for story, c := range map[string]struct {
		before string
		day    int64
		want   string
	}{
		"a new cluster":        {"true", 0, ninetyDays},
		"a repeated Job":       {plain + admin + "settings set versions_kept 5", 0, ninetyDays},
		"an operator's period": {plain + admin + "settings set audit_keep 365d", 0, "8760h0m0s"},
		"an operator's zero":   {plain + admin + "settings set audit_keep 0s", 0, never},
		"an earlier archive":   {plain + export, 0, never},
		"old rows":             {plain, 91, never},
	} {
		t.Run(story, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, "node1")
			s.run("hexrd cert init prod.example --nodes node1=$node1 --operator admin")
			s.startNode("node1")
			s.run(c.before)
			if c.day > 0 {
				s.moveToDay(t, c.day)
			}
			s.run("hexrd init --from . --with-archiver")
			settings := s.run(admin + "settings get | grep audit_keep")
			if got := strings.Fields(settings)[1]; got != c.want {
				t.Errorf("audit_keep is %s, want %s", got, c.want)
			}
			if status := s.run(admin + "status"); c.want == never && strings.Contains(status, "audit_keep") {
				t.Error(status)
			}
		})
	}
}

// TestAnArchiverThatStartsFirstDoesNotWaitForItsInterval is the order in which the chart's pods may start.
func TestAnArchiverThatStartsFirstDoesNotWaitForItsInterval(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s := newSite(t, "node1")
	s.run("hexrd cert init prod.example --nodes node1=$node1 --operator admin; hexrd cert issue /hexr/auditor/archive; mkdir audit")
	s.start("archive", hexrdAs("archive")+"audit archive --timeout 1s --every 30d --to audit/")
	s.await("cat archive.log", "archiving failed")
	s.startNode("node1")
	s.run("hexrd init --from .")
	s.await(hexrdAs("admin")+"status", `archive +\d+s old`)
}

//go:build compat

package compat

import (
	"strings"
	"testing"
	"time"
)

// TestBackupReportToReleasedNodes: nodes up to 0.9.0 refuse a report that says the volume is short of space. They must still learn
// the service's schedule.
func TestBackupReportToReleasedNodes(t *testing.T) {
	t.Parallel()
	c, _ := startReleased(t, 1)
	if c.client(operator).ReportBackups(t.Context(), time.Minute, false) != nil {
		t.Skip("this release takes no reports")
	}
	c.run(released(t), operator, "recovery", "create", "--admin-socket", c.admin)
	service := startProcess(t, nil, current(t), "backup", "run", "--to", t.TempDir(), "--keep", "1000000000000",
		"--addr", strings.Join(c.addrs, ","), "--socket", c.socket(operator))
	service.await("a backup", func() bool { return strings.Contains(service.output(), "waiting for the next backup") })
	members, err := c.client(operator).Members(t.Context())
	check(t, err)
	if reports := members.GetBackupReports(); len(reports) != 1 || reports[0].GetEvery().AsDuration() != time.Hour {
		t.Errorf("the nodes know %v", reports)
	}
}

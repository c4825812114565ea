package api_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestManualListsEveryAlert: each alert has one row, with its severity, its condition and a first step.
func TestManualListsEveryAlert(t *testing.T) {
	t.Parallel()
	deployed := alertsIn(t, "../deploy/prometheus/alerts.yaml", `(?s)- alert: (\w+).*?severity: (\w+)`)
	listed := alertsIn(t, "../docs/monitor.md", "(?m)^\\| `(Hexrd\\w+)` \\| (\\w+) \\| [^|]+ \\| [^|]+ \\|$")
	if len(deployed) == 0 || !slices.Equal(deployed, listed) {
		t.Errorf("the alerts are\n%q\nbut the manual lists\n%q", deployed, listed)
	}
}

// alertsIn returns the names and severities that a pattern finds in a file, sorted.
func alertsIn(t *testing.T, file, pattern string) (alerts []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		alerts = append(alerts, m[1]+" "+m[2])
	}
	slices.Sort(alerts)
	return alerts
}

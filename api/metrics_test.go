package api_test

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDeployedMetrics: nodes have every metric that the alerts and the dashboard in deploy ask for.
func TestDeployedMetrics(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	resp, err := node.HTTP("/hexr/auditor/ben").Get("https://" + node.Addresses()[0] + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"../deploy/prometheus/alerts.yaml", "../deploy/grafana/hexrd.json"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\b(hexrd|process)_[a-z_]+`).FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Errorf("%s names no metric", file)
		}
		for _, name := range names {
			if !strings.Contains(string(metrics), "\n"+name) {
				t.Errorf("%s asks for %s, which a node doesn't have", file, name)
			}
		}
	}
}

// TestBrokenRequestsAreCounted: they have no audit row, so the metrics are where an operator sees a broken client.
func TestBrokenRequestsAreCounted(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	get := func(path string) string {
		resp, err := node.HTTP("/hexr/auditor/ben").Get("https://" + node.Addresses()[0] + path)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	get("/v1/nothing")
	get("/v1/audit?no_such_field=1")
	metrics := get("/metrics")
	for _, reason := range []string{"UNKNOWN_METHOD", "INVALID_ARGUMENT"} {
		if !regexp.MustCompile(`hexrd_api_calls_total\{.*"` + reason + `".*\} 1\n`).MatchString(metrics) {
			t.Errorf("%s is not counted", reason)
		}
	}
}

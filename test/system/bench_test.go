package system

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const benchAuditor = "/hexr/auditor/bench"

// TestBench checks that `hexrd bench` measures each workload on real processes, and reports the nodes' resources. It
// does not check speed.
func TestBench(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s := newScript(t, startCluster(t).Dir)
	s.run(operator, 0, "settings", "set", "rate_burst", "1000000") // so that no machine is fast enough to be throttled
	for _, workload := range bench.Workloads {
		var r bench.Result
		var out string
		for d := 300 * time.Millisecond; (r.Operations == 0 || r.Servers == nil) && d < time.Minute; d *= 4 { // measure for longer until an operation completes
			r = bench.Result{}
			out = s.run(benchAuditor, 0, "bench", workload, "--workers", "4", "--identities", "4", "--secrets", "40",
				"--duration", d.String(), "--warm-up", "100ms", "-o", "json").stdout
			if err := json.Unmarshal([]byte(out), &r); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		if r.Workload != workload || r.Operations == 0 || r.PerSecond == 0 || r.Latency.P50 == 0 || r.Latency.Max < r.Latency.P50 {
			t.Errorf("%s: %s", workload, out)
		}
		if len(r.Errors) > 0 {
			t.Errorf("%s: errors %v", workload, r.Errors)
		}
		if r.Servers == nil || r.Servers.Resident == 0 || r.Servers.Syncs == 0 || r.Servers.Entries == 0 {
			t.Errorf("%s: servers %+v", workload, r.Servers)
		}
	}
	for _, target := range []string{bench.Leader, bench.Follower} {
		s.run(benchAuditor, 0, "bench", "get", "--workers", "2", "--identities", "2", "--secrets", "4",
			"--duration", "100ms", "--warm-up", "0s", "--target", target)
	}
	elsewhere := s.try("acme/caller", "env", "-u", dev.DirEnv, binary(t), "bench", "put", "--workers", "2", "--secrets", "4", "--duration", "300ms", "-o", "json")
	if elsewhere.code != 0 || !strings.Contains(elsewhere.stdout, `"identities":1`) {
		t.Errorf("elsewhere the load comes from the caller: exit code %d: %s", elsewhere.code, elsewhere.output())
	}
	var r bench.BrokerResult
	for d := 300 * time.Millisecond; (r.Direct.Operations == 0 || r.Broker.Operations == 0) && d < time.Minute; d *= 4 {
		out := s.run(benchAuditor, 0, "bench", "broker", "--duration", d.String(), "--warm-up", "100ms", "-o", "json").stdout
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if r.Direct.Operations == 0 || r.Broker.Operations == 0 || len(r.Broker.Errors) > 0 {
		t.Errorf("broker: %+v", r)
	}
	for _, wrong := range [][]string{
		{"bench"}, {"bench", "sing"}, {"bench", "get", "--workers", "0"}, {"bench", "get", "--secrets", "3"},
		{"bench", "get", "--target", "moon"}, {"bench", "get", "--value-size", "0"},
	} {
		s.run(benchAuditor, exitUsage, wrong...)
	}
}

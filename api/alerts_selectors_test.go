package api_test

import (
	"bytes"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
)

// selector is a metric's name with label matchers, as in a rule of Prometheus.
type selector string

func selectorsIn(rules string) (all []selector) {
	for _, s := range regexp.MustCompile(`hexrd_\w+\{[^}]*\}`).FindAllString(rules, -1) {
		all = append(all, selector(s))
	}
	return all
}

// sumIn adds up the series of a metrics page that the selector matches.
func (s selector) sumIn(page []byte) (sum float64, series int) {
	name, _, _ := strings.Cut(string(s), "{")
	for _, line := range regexp.MustCompile(`(?m)^`+name+`(\{.*\}) (\S+)$`).FindAllSubmatch(page, -1) {
		if s.matches(line[1]) {
			value, _ := strconv.ParseFloat(string(line[2]), 64)
			sum, series = sum+value, series+1
		}
	}
	return sum, series
}

func (s selector) matches(labels []byte) bool {
	for _, m := range regexp.MustCompile(`(\w+)(=~|!~|=)"([^"]*)"`).FindAllStringSubmatch(string(s), -1) {
		_, value, _ := bytes.Cut(labels, []byte(m[1]+`="`))
		value, _, _ = bytes.Cut(value, []byte(`"`))
		if regexp.MustCompile(`^(?:`+m[3]+`)$`).Match(value) == (m[2] == "!~") {
			return false
		}
	}
	return true
}

// TestAlertsSelectRealSeries causes what the alerts are about, and applies their selectors to the node's metrics.
func TestAlertsSelectRealSeries(t *testing.T) {
	t.Parallel()
	rules, err := os.ReadFile("../deploy/prometheus/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, timeOutRule, _ := strings.Cut(string(rules), "alert: HexrdCallsTimeOut")
	failedCalls := selectorsIn(timeOutRule)[0]
	l := newLimited(t)
	metrics := func() []byte {
		_, page := l.raw("/hexr/auditor/ben", "GET", "/metrics", nil)
		return page
	}
	l.set("vault_api", "true")
	l.try("/unknown", "GET", "/v1/secrets/k", nil)
	l.try(provisionerPath, "GET", "/v1/audit/checkpoint", nil)
	l.fallBehind(t.Context())

	// Other gets are being shed all the time, so each of these kinds is counted under a method of its own.
	overHTTP, overGRPC := vaultCallerOf(t, l.Cluster, bot), l.client(bot)
	for method, shed := range map[string]func(){
		"List": func() { overHTTP.want("GET secrets", http.StatusTooManyRequests, "SHEDDING") },
		"Put":  func() { overHTTP.want(`PUT secret/data/k {"data":{}}`, http.StatusTooManyRequests, "overloaded") },
		"BatchGet": func() {
			_, err := overGRPC.BatchGet(t.Context(), []string{"k"}, "")
			l.grpc(err, true, codes.ResourceExhausted, "SHEDDING")
		},
	} {
		shed()
		ofMethod := selector(strings.Replace(string(failedCalls), "{", `{method=~".*/`+method+`", `, 1))
		if counted, _ := ofMethod.sumIn(metrics()); counted != 1 {
			t.Errorf("HexrdCallsTimeOut counts a shed %s %v times", method, counted)
		}
	}

	l.set("rate_per_second", "1", "rate_burst", "1")
	for status := 0; status != http.StatusTooManyRequests; {
		status, _ = l.raw("/agent/other/bot/main", "GET", "/v1/whoami", nil)
	}
	page := metrics()
	for _, s := range selectorsIn(string(rules)) {
		if _, series := s.sumIn(page); series == 0 {
			t.Errorf("%s matches no series", s)
		}
	}
}

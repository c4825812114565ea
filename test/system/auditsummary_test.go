package system

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestSummary: an auditor sees who used what, what is new in the period, what was refused, and what nobody uses. An
// agent that asks for any number of paths does not make the summary grow.
func TestSummary(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const ben = "/hexr/auditor/ben"
	d := newDrill(t, startSingleNode(t))
	put := func(path string) {
		t.Helper()
		if _, err := d.Client("/hexr/provisioner/acme/ci").Put(t.Context(), path, []byte("x"), client.PutOptions{Scope: d.tenant("acme")}); err != nil {
			t.Fatal(err)
		}
	}
	get := func(agent string, paths ...string) {
		t.Helper()
		if _, err := d.Client(agent).BatchGet(t.Context(), paths, ""); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"old", "shared", "unused"} {
		put(path)
	}
	get("acme/a", "old", "shared")
	since := time.Now()
	get("acme/a", "shared", "shared")
	get("acme/b", "shared")
	get("acme/b", make100("missing")...)
	get("acme/b", "one", "more")

	var got struct {
		Used []struct {
			Caller, Path string
			Uses, Denied int
			NotFound     int `json:"not_found"`
			New          bool
		}
		Unused []struct {
			Path string
			Last *time.Time `json:"last_use"`
		}
	}
	out := d.run(ben, 0, "audit", "summary", "--since", since.Format(time.RFC3339Nano), "-o", "json").output()
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatal(err)
	}
	used, unused := map[string]string{}, map[string]bool{}
	for _, u := range got.Used {
		if agent, ok := strings.CutSuffix(u.Caller, "/main"); ok && !strings.HasPrefix(u.Path, "missing") {
			used[agent[len(agent)-1:]+" "+u.Path] = fmt.Sprint(u.Uses, u.Denied, u.NotFound, u.New)
		}
	}
	for _, u := range got.Unused {
		unused[u.Path+" "+strconv.FormatBool(u.Last != nil)] = true
	}
	if want := map[string]string{"a shared": "2 0 0 false", "b shared": "1 0 0 true", "b (others)": "0 0 2 false"}; !maps.Equal(used, want) {
		t.Errorf("it shows these uses: %v", used)
	}
	if want := map[string]bool{"old true": true, "unused false": true}; !maps.Equal(unused, want) {
		t.Errorf("it shows these as unused: %v", unused)
	}
	d.says(ben, 0, "2 of 3 secrets were not used since", "audit", "summary", "--since", since.Format(time.RFC3339Nano))
	d.run(ben, exitUsage, "audit", "summary", "--until", "30d") // before the default of --since
	if out := d.run(ben, 0, "audit", "summary", "--until", since.Format(time.RFC3339Nano)).output(); !strings.Contains(out, "/acme/a/") ||
		strings.Contains(out, "/acme/b/") || strings.Contains(out, "not used") {
		t.Errorf("with --until it shows: %s", out)
	}
	canary := client.PutOptions{Scope: d.tenant("acme"), Canary: "refuse"}
	if _, err := d.Client("/hexr/provisioner/acme/ci").Put(t.Context(), "trap", []byte("x"), canary); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Client("acme/b").Get(t.Context(), "trap"); !errors.Is(err, client.ErrDenied) {
		t.Errorf("a canary is read: %v", err)
	}
	d.says(ben, 0, "CANARY", "audit", "summary", "--caller", "agent/acme/b")
	if out := d.run(ben, 0, "audit", "summary", "--caller", "spiffe://"+d.TrustDomain()+"/agent/acme/a/main").output(); strings.Contains(out, "/b/") || !strings.Contains(out, "old") {
		t.Errorf("of one agent it shows: %s", out)
	}
}

func (d drill) tenant(name string) string {
	return "spiffe://" + d.TrustDomain() + "/agent/" + name + "/*"
}

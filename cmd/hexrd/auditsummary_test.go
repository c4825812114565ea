package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditreview"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestSummary: an auditor sees who used what, what is new in the period, what was refused, and what nobody uses. An
// agent that asks for any number of paths does not make the summary grow.
func TestSummary(t *testing.T) {
	t.Parallel()
	const ben = "/hexr/auditor/ben"
	d := newDrill(t, startCluster(t))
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
		Used   []auditreview.UsedSecret
		Unused []auditreview.UnusedSecret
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

// TestSummaryFollowsChanges: whoever cleans up by the list of unused secrets revokes none that is used, and misses none that works.
func TestSummaryFollowsChanges(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	as := func(id, input, command string) string {
		t.Helper()
		var out strings.Builder
		args := append(strings.Fields(command), "--addr", c.Addr(), "--socket", c.Socket(id, time.Hour))
		if code := run(t.Context(), args, strings.NewReader(input), &out, &out); code != 0 {
			t.Fatalf("hexrd %s: %s", command, &out)
		}
		return out.String()
	}
	for command := range strings.SplitSeq("put back; get back; delete back; undelete back; put again; get again; delete again; put again; "+
		"put deleted; delete deleted; put destroyed; destroy destroyed --version 1; put pruned; put pruned; destroy pruned --version 1; "+
		"put yearly --expires 365d; put kept --expires 1h; rotate kept; destroy kept --version 1", "; ") {
		as("/agent/acme/bot/main", "value", command)
	}
	var got struct{ Unused []auditreview.UnusedSecret }
	if err := json.Unmarshal([]byte(as("/hexr/auditor/ben", "", "audit summary -o json")), &got); err != nil {
		t.Fatal(err)
	}
	var unused []string
	for _, u := range got.Unused {
		unused = append(unused, u.Path)
	}
	if !slices.Equal(unused, []string{"kept", "pruned", "yearly"}) {
		t.Errorf("it shows these as unused: %v", unused)
	}
}

// TestTail: each row is a line, as soon as it is there.
func TestTail(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	w, err := c.Serve(t.Context(), "/hexr/auditor/ben")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	ctx, end := context.WithCancel(t.Context())
	lines, out := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, []string{"audit", "tail", "--from", "0", "--socket", w.Address(), "--addr", strings.Join(c.Addresses(), ",")}, nil, out, out)
		_ = out.Close()
	}()
	shown := bufio.NewScanner(lines)
	for _, begin := range []string{"INDEX", "0 ", "1 ", "2 "} {
		if !shown.Scan() || !strings.HasPrefix(shown.Text(), begin) {
			t.Errorf("in place of the line %s it shows %q", begin, shown.Text())
		}
	}
	end()
	for shown.Scan() { // drain the remaining output
	}
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func (d drill) tenant(name string) string {
	return "spiffe://" + d.TrustDomain() + "/agent/" + name + "/*"
}

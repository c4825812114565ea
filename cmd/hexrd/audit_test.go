package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestParseTime: --since and --until take a day, and a time as tables show it, both in this machine's time zone.
func TestParseTime(t *testing.T) {
	t.Parallel()
	moment := time.Date(2026, 11, 3, 14, 30, 5, 0, time.Local)
	for text, want := range map[string]time.Time{
		"2026-11-01":                time.Date(2026, 11, 1, 0, 0, 0, 0, time.Local),
		local(moment):               moment,
		"2026-11-03T14:30:05+01:00": time.Date(2026, 11, 3, 13, 30, 5, 0, time.UTC),
	} {
		if got, err := parseTime(text); err != nil || !got.AsTime().Equal(want) {
			t.Errorf("%s: %v, %v; want %v", text, got.AsTime(), err, want)
		}
	}
	if _, err := parseTime("November"); err == nil {
		t.Error("November is taken for a time")
	}
}

// TestSummaryFollowsChanges: whoever cleans up by the list of unused secrets revokes none that is used, and misses none that works.
func TestSummaryFollowsChanges(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	as := func(id, input, command string) string {
		t.Helper()
		var out strings.Builder
		args := append(strings.Fields(command), "--addr", c.Addr(), "--socket", c.Socket(id, time.Hour))
		if code := execute(t.Context(), args, strings.NewReader(input), &out, &out); code != 0 {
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

// TestTimeRanges: an empty range gets a warning, and a summary of only its window claims nothing about earlier rows.
func TestTimeRanges(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	socket := c.Socket("/agent/acme/bot/main", time.Hour)
	run := func(command string) (stdout, stderr string) {
		t.Helper()
		var out, warnings strings.Builder
		if code := execute(t.Context(), append(strings.Fields(command), "--addr", c.Addr(), "--socket", socket), strings.NewReader("v"), &out, &warnings); code != 0 {
			t.Fatalf("hexrd %s: %s", command, &warnings)
		}
		return out.String(), warnings.String()
	}
	for flags, empty := range map[string]bool{
		"--since 2027-01-01 --until 2027-01-01": true, "--since 24h --until 1d": true, "--since 2027-01-01 --until 2027-01-02": false, "": false,
	} {
		for _, command := range []string{"audit query ", "audit summary "} {
			if _, stderr := run(command + flags); strings.Contains(stderr, "range is empty") != empty {
				t.Errorf("hexrd %s says %q", command+flags, stderr)
			}
		}
	}
	run("put key")
	run("get key")
	window := "audit summary --window-only --since " + time.Now().Format(time.RFC3339Nano)
	run("get key")
	if out, _ := run(window); !strings.Contains(out, "acme/bot") || strings.Contains(out, "NEW") || strings.Contains(out, "not used") {
		t.Errorf("the window's table is\n%s", out)
	}
	if out, _ := run(window + " -o json"); !strings.Contains(out, `"uses":1,`) || strings.Contains(out, `"new"`) || strings.Contains(out, `"unused"`) {
		t.Errorf("the window's JSON is %s", out)
	}
}

// TestTail: each row is a line, as soon as it is there.
func TestTail(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot, socket := c.Client("/agent/acme/bot/main"), c.Socket("/hexr/auditor/ben", time.Hour)
	for range 3 {
		if _, err := bot.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	ctx, end := context.WithCancel(t.Context())
	lines, out := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- execute(ctx, []string{"audit", "tail", "--from", "0", "--socket", socket, "--addr", c.Addr()}, nil, out, out)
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

func TestQueryPrintsPagesAndKeepsThemAfterAnError(t *testing.T) {
	t.Parallel()
	for rows, wantLines := range map[int]int{0: 0, 2500: 2501} {
		var out strings.Builder
		lines := func() int { return strings.Count(out.String(), "\n") }
		err := showRows(output{w: &out}, func(yield func(*hexrv1.AuditRow, error) bool) {
			for i := range rows {
				if i-lines() > 1000 {
					t.Fatalf("%d lines are printed after %d rows", lines(), i)
				}
				yield(&hexrv1.AuditRow{Index: uint64(i)}, nil)
			}
			yield(nil, io.ErrUnexpectedEOF)
		}, 0, false)
		if !errors.Is(err, io.ErrUnexpectedEOF) || lines() != wantLines {
			t.Errorf("%d rows gave %d lines and the error %v", rows, lines(), err)
		}
	}
}

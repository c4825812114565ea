package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestVerifyReadsAhead holds back one file. Meanwhile, the command must ask for the next 31 bundles, and for no others.
func TestVerifyReadsAhead(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(170*audit.TileWidth, nil)
	folders := []string{"rows/", "tile/entries/"}
	release := make(chan struct{})
	a.onRead(func(r *http.Request, name string) {
		if slices.Contains(folders, strings.TrimSuffix(name, "130")) {
			select {
			case <-release:
			case <-r.Context().Done():
			}
		}
	})
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		a.expect(0, "verified all", "verify")
	}()
	for _, folder := range folders {
		testcluster.Until(t, "the requests for 162 files in "+folder, func() bool { return len(a.filesRead(folder)) >= 162 })
		if last := slices.Max(a.filesRead(folder)); last != folder+"161" {
			t.Errorf("the command read ahead up to %s", last)
		}
		release <- struct{}{}
	}
	<-done
}

// TestFailedVerifyStopsReadingAhead: the command reports the first damaged file, and does not wait for later ones.
func TestFailedVerifyStopsReadingAhead(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(50*audit.TileWidth, nil)
	a.put("rows/040", nil)
	a.put("rows/041", nil)
	hanging := make(chan struct{}, 2)
	a.onRead(func(r *http.Request, name string) {
		switch name {
		case "rows/042", "tile/0/043":
			hanging <- struct{}{}
			<-r.Context().Done()
		case "rows/040":
			for range cap(hanging) {
				select {
				case <-hanging:
				case <-r.Context().Done():
				}
			}
		}
	})
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		a.expect(1, "rows/040", "verify")
	}()
	select {
	case <-done:
	case <-time.After(time.Minute): // a request to a bucket times out after two
		t.Error("the command waits for files that it no longer needs")
	}
}

func TestShortQueriesDoNotReadAhead(t *testing.T) {
	t.Parallel()
	a := newTestLog(t).archive(64*audit.TileWidth, nil)
	for _, query := range []struct {
		flags []string
		want  []int // the last bundle, those of the search, and those with the rows
	}{
		{[]string{"--limit", "1"}, []int{63, 0}},
		{[]string{"--limit", "1000"}, []int{63, 0, 1, 2, 3}},
		{[]string{"--since", rowFlag(8200), "--until", rowFlag(8500)}, []int{63, 32, 48, 40, 36, 34, 33, 32, 33}},
	} {
		var want []string
		for _, index := range query.want {
			want = append(want, fmt.Sprintf("rows/%03d", index))
		}
		a.expect(0, "api-keys/openai", append([]string{"query"}, query.flags...)...)
		if got := a.filesRead("rows/"); !slices.Equal(got, want) {
			t.Errorf("a query with %v read %v, want %v", query.flags, got, want)
		}
	}

	// A longer query reads ahead, but damage after its last row does not concern it.
	a.put("rows/020", nil)
	a.expect(0, "\n5119 ", "query", "--limit", "5120")
}

package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
)

// wantLinear counts allocations, which don't depend on the machine's speed. prepare returns the work for n keys.
func wantLinear(t *testing.T, prepare func(n int) func()) {
	t.Helper()
	if few, many := testing.AllocsPerRun(1, prepare(30)), testing.AllocsPerRun(1, prepare(300)); many > 12*few {
		t.Errorf("30 keys take %.0f allocations, and 300 take %.0f", few, many)
	}
}

func TestPlanGrowsLinearly(t *testing.T) {
	wantLinear(t, func(n int) func() {
		var file strings.Builder
		for i := range n {
			fmt.Fprintf(&file, "KEY_%d=sk-proj-%04[1]dq8Zr2LmX7vBn4KpW9sTd3HjY6cFg1NeA5uRi0oVbT3BlbkFJ\nSETTING_%[1]d=on\n", i)
		}
		var env dotenv.Env
		if err := env.Parse(".env", []byte(file.String())); err != nil {
			t.Fatal(err)
		}
		p := planner{Dotenv: &Dotenv{env: &env}, Dev: Dev{Log: t.Output(), Proxy: devproject.ProxyOnly}, imported: &envfiles.Files{}}
		p.kept.Plain = map[string]string{}
		return func() {
			entries, err := p.decideAll(survey{})
			if err == nil {
				entries, err = p.replaceCopies(entries)
			}
			if hidden := slices.DeleteFunc(entries, func(e Entry) bool { return e.binding == nil }); err != nil || len(hidden) != n {
				t.Fatalf("%d of %d keys are hidden, with the error %v", len(hidden), n, err)
			}
		}
	})
}

func TestFindingKeysGrowsLinearly(t *testing.T) {
	wantLinear(t, func(n int) func() {
		dir := t.TempDir()
		var entries []*Entry
		var keys []*hexrv1.SecretInfo
		for i := range n {
			key := &hexrv1.SecretInfo{Path: fmt.Sprint("K", i), Version: 1, Binding: &hexrv1.Binding{}}
			stored := &hexrv1.PutResponse{Path: key.GetPath(), Version: 1, Binding: key.GetBinding()}
			keys, entries = append(keys, key), append(entries, &Entry{Stored: stored, Value: fmt.Append(nil, "the-key-", i)})
		}
		if err := (Recorder{DevDir: dir}).Import(t.Context(), entries...); err != nil {
			t.Fatal(err)
		}
		return func() {
			finder := receipts.NewFinder(dir, slices.Values(keys))
			for _, e := range entries {
				if found := finder.Find("Bearer " + string(e.Value)); len(found) != 1 || found[e.Stored.GetPath()] != string(e.Value) {
					t.Fatalf("the text with %s has the keys %v", e.Stored.GetPath(), found)
				}
			}
		}
	})
}

package client

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hexrdev/hexrd/internal/frames"
)

// refusal is how a node answers one try. The zero value breaks the connection instead.
type refusal struct{ code, reason string }

// reasonAfter returns the reason of a put whose first try gets first, and whose later tries get rest.
func reasonAfter(t *testing.T, first, rest refusal) string {
	t.Helper()
	var tries atomic.Int32
	client := (&scripted{session: func(calls *frames.Conn) {
		for call := readCall(calls); call != nil; call = readCall(calls) {
			next := rest
			if tries.Add(1) == 1 {
				next = first
			}
			if next == (refusal{}) {
				return
			}
			answer(t, calls, failure(call.GetId(), next.code, next.reason))
		}
	}}).client(t)
	_, err := client.Put(t.Context(), "k", []byte("v"), PutOptions{})
	return reasonOf(err)
}

// TestRetryCases checks the client against the table that the Python SDK is checked against too.
func TestRetryCases(t *testing.T) {
	table, err := os.ReadFile("testdata/retry_cases.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(table)) {
		row := strings.Fields(line)
		if len(row) == 0 || row[0] == "#" {
			continue
		}
		if len(row) != 5 {
			t.Fatalf("a row needs five columns: %q", line)
		}
		refused, maybeApplied, retried, final := refusal{row[0], row[1]}, row[2] == "maybe", row[3] == "both", row[4] == "refused"
		t.Run(refused.code+"/"+refused.reason, func(t *testing.T) {
			t.Parallel()
			// A second refusal shows whether the client retried, and whether it then still doubted the first try.
			second, want := refusal{"UNAUTHENTICATED", "SECOND_TRY"}, refused.reason
			if maybeApplied && retried {
				want = reasonUnknown
			} else if retried {
				want = second.reason
			}
			if got := reasonAfter(t, refused, second); got != want {
				t.Errorf("as the first try: got %s, want %s", got, want)
			}

			want = reasonUnknown
			if final || maybeApplied && retried { // the latter says by itself that the outcome is unknown
				want = refused.reason
			}
			if got := reasonAfter(t, refusal{}, refused); got != want {
				t.Errorf("after a try without an answer: got %s, want %s", got, want)
			}
		})
	}
}

package importer

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestCostlyInputIsRefused(t *testing.T) {
	testpace.Costly(t)
	zeros := `{"a":[` + strings.Repeat("0,", maxJSONTokens) + "0]}"
	list := "[" + strings.Repeat("0,", 20_000) + "0]"
	for _, text := range []string{zeros, "[" + strings.Repeat(list+",", 50) + "0]", "[" + strings.Repeat(`{"SecretString": "`+list+`"},`, 50) + "0]"} {
		if _, err := ReadJSON(strings.NewReader(text)); !errors.Is(err, errTooMany) {
			t.Errorf("%.30q: %v", text, err)
		}
	}
	for _, text := range []string{
		zeros,
		"b: " + zeros,
		"a:\n" + strings.Repeat("-\n", maxYAMLMarks),
		"data: {" + strings.Repeat("a,", 2000) + "}",
		"data: {" + numbered("k%d,", 20_000) + "}",
		"stringData: {a: &a " + strings.Repeat("x", 100_000) + numbered(", k%d: *a ", 1000) + "}",
		"items: &a [{items: *a }]",
	} {
		if _, err := ReadKubernetes(strings.NewReader(text)); !errors.Is(err, errTooMany) {
			t.Errorf("%.30q: %v", text, err)
		}
	}
}

func TestLargeExportIsRead(t *testing.T) {
	testpace.Costly(t)
	const item = `- apiVersion: v1
  data: {password: eA==, user: eA==}
  kind: Secret
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"apiVersion":"v1","data":{"password":"eA==","user":"eA=="},"kind":"Secret","metadata":{"annotations":{},"name":"s","namespace":"shop"}}
    creationTimestamp: "2026-01-01T00:00:00Z"
    name: s%d
    namespace: shop
    resourceVersion: "1"
    uid: 1-2-3-4-5
  type: Opaque
`
	if entries, err := ReadKubernetes(strings.NewReader("kind: List\nitems:\n" + numbered(item, 10_000))); len(entries) != 10_000 || entries[0].Err != nil {
		t.Error(len(entries), err)
	}
}

func TestHugeValueIsNotParsed(t *testing.T) {
	testpace.Costly(t)
	huge := strings.Repeat("A", maxEncoded+4)
	for _, c := range []struct {
		read   func(io.Reader) ([]Entry, error)
		text   string
		others int
	}{
		{ReadJSON, `{"a": "\n*", "b": "1"}`, 1},
		{ReadJSON, `{"a": {"b": "*", "c": "1"}}`, 1},
		{ReadJSON, `[{"Name": "a", "SecretBinary": "*"}]`, 0},
		{ReadJSON, `{"*": "1"}`, 0},
	} {
		input := strings.NewReader(strings.Replace(c.text, "*", huge, 1))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		entries, err := c.read(input)
		plan := NewPlan(entries, Config{Split: true})
		runtime.ReadMemStats(&after)
		if err = errors.Join(err, plan.Err()); !errors.Is(err, errTooLarge) || len(plan.Pending()) != c.others {
			t.Errorf("%q: %d pending, %.100v", c.text, len(plan.Pending()), err)
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > maxExport+2*maxEncoded { // decoding the text copies it once
			t.Errorf("%q: allocated %d MiB besides the input's buffer", c.text, (used-maxExport)>>20)
		}
	}
}

func TestHugeValueLeavesTheRestOfAManifest(t *testing.T) {
	testpace.Costly(t)
	huge := strings.Repeat("Az9+", 6<<20) + "AA=="
	for _, text := range []string{
		`{"kind": "Secret", "metadata": {"name": "s"}, "data": {"a": "*", "b": "b2s="}}`,
		"kind: Secret\nmetadata: {name: s}\ndata:\n  a: *\n---\nkind: Secret\nmetadata: {name: t}\nstringData: {b: ok}",
	} {
		input := strings.NewReader(strings.Replace(text, "*", huge, 1))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		entries, err := ReadKubernetes(input)
		plan := NewPlan(entries, Config{Split: true})
		runtime.ReadMemStats(&after)
		if rest := plan.Pending(); err != nil || !errors.Is(plan.Err(), errTooLarge) || len(rest) != 1 || string(rest[0].Value) != "ok" {
			t.Errorf("%q: %d pending, %v, %v", text, len(rest), err, plan.Err())
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > maxExport+2*uint64(len(huge)) { // decoding the text copies it once
			t.Errorf("%q: allocated %d MiB besides the input's buffer", text, (used-maxExport)>>20)
		}
	}
}

package importer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func numbered(format string, n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestCostlyInputIsRefused(t *testing.T) {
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

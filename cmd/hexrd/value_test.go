package main

import (
	"os"
	"strings"
	"testing"
)

// TestScriptsLoseNoValue: a pipe that stays empty replaces no key, and JSON changes no byte of one.
func TestScriptsLoseNoValue(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	must(t, c, "acme/bot", "\xff\x00\x80", "put", "k")
	if out := must(t, c, "acme/bot", "", "get", "k", "-o", "json"); !strings.Contains(out, `"/wCA"`) {
		t.Errorf("the bytes are not there in base64: %s", out)
	}
	for verb, input := range map[string]string{"put": "\n", "rotate": ""} {
		if out, code := command(t, c, "acme/bot", input, verb, "k"); code != exitUsage {
			t.Errorf("%s of %q ends with %d: %s", verb, input, code, out)
		}
		must(t, c, "acme/bot", "", verb, "k", "--file", os.DevNull)
	}
}

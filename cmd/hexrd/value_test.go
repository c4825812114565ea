package main

import (
	"os"
	"strings"
	"testing"
)

// TestScriptsLoseNoValue: a pipe that stays empty replaces no key, and JSON changes no byte of one.
func TestScriptsLoseNoValue(t *testing.T) {
	t.Parallel()
	s := newScript(t, startCluster(t).Dir)
	s.input("\xff\x00\x80").run("acme/bot", 0, "put", "k")
	if out := s.run("acme/bot", 0, "get", "k", "-o", "json").output(); !strings.Contains(out, `"/wCA"`) {
		t.Errorf("the bytes are not there in base64: %s", out)
	}
	for verb, input := range map[string]string{"put": "\n", "rotate": ""} {
		s.input(input).run("acme/bot", exitUsage, verb, "k")
		s.run("acme/bot", 0, verb, "k", "--file", os.DevNull)
	}
}

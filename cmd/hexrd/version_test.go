package main

import (
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionsAgree(t *testing.T) {
	want := strings.TrimSpace(versionFile)
	for _, arg := range []string{"version", "--version"} {
		var out strings.Builder
		code := execute(t.Context(), []string{arg}, nil, &out, &out)
		if got, _, _ := strings.Cut(strings.TrimSpace(out.String()), "+"); code != 0 || got != want {
			t.Errorf("hexrd %s printed %q with exit code %d, want %s", arg, out.String(), code, want)
		}
	}
	for file, lines := range map[string]string{
		"sdk/python/src/hexr/__init__.py": fmt.Sprintf("\n__version__ = %q", want),
		"deploy/helm/hexrd/Chart.yaml":    fmt.Sprintf("\nversion: %q\nappVersion: %[1]q\n", want),
	} {
		text, err := os.ReadFile("../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), lines) {
			t.Errorf("%s does not have version %s: run deploy/version.sh", file, want)
		}
	}
}

func TestVersionNamesTheCommit(t *testing.T) {
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0123abcd4567"}
	for want, settings := range map[string][]debug.BuildSetting{
		"":                {{Key: "vcs.modified", Value: "true"}},
		"+0123abcd":       {commit, {Key: "vcs.modified", Value: "false"}},
		"+0123abcd.dirty": {commit, {Key: "vcs.modified", Value: "true"}},
	} {
		if got := commitSuffix(settings); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package localstate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTableKeepsItsPromises(t *testing.T) {
	for _, k := range Table {
		actions := []Action{k.Fresh, k.Backup, k.Restore, k.Forget}
		removed := slices.Contains(actions, Delete) || slices.Contains(actions, Replace)
		for fault, found := range map[string]bool{
			"one cluster removes what all share":    k.Shared && removed,
			"commands take the pattern for a path":  strings.Contains(k.Name, "*") && removed,
			"a restore would mix two clusters":      k.Backup == Copy && k.Restore != Replace,
			"--fresh leaves a part of the cluster":  k.Restore == Replace && k.Fresh != Delete,
			"its report has no text":                slices.Contains(actions, Report) && k.What == "",
			"forget cannot find the project's part": k.Forget != Keep && k.Files != nil && k.prefix == nil,
		} {
			if found {
				t.Errorf("%s: %s", k.Name, fault)
			}
		}
	}
}

func TestDesignHasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../cmd/hexrd/internal/run/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range []Kind{Projects, Receipts, Quarantine, Fronts, Sandboxes, Originals} {
		row := fmt.Sprintf("%s`"+`\|[^|]+\|%s\|%s\|%s\|%s\|\n`, k.Name, k.Fresh, k.Backup, k.Restore, k.Forget)
		if !regexp.MustCompile(row).MatchString(strings.ReplaceAll(string(page), " ", "")) {
			t.Errorf("cmd/hexrd/internal/run/DESIGN.md has no row like %s", row)
		}
	}
}

func TestUnknownFilesAreFound(t *testing.T) {
	root, receipt := t.TempDir(), "hexrd-dev/imported/"+strings.Repeat("a", 64)
	known := []string{receipt + ".1.put", receipt + ".superseded", "hexrd-dev/nodes/n1/data/keyring", "hexrd-dev/projects.json.hexrd-new"}
	unknown := []string{"hexrd-dev/cache/a", "hexrd-dev/fronts/a/token", receipt + ".other", "hexrd-new", "hexrd-sandbox/snapshots/a/b"}
	for _, name := range slices.Concat(known, unknown) {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if got := Unknown(root); !slices.Equal(got, unknown) {
		t.Errorf("got %q, want %q", got, unknown)
	}
}

package main

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// productSource calls visit for each Go and Python file of the product, without tests and their fixtures.
func productSource(t *testing.T, visit func(file string, source []byte)) {
	t.Helper()
	root := os.DirFS("../..")
	for _, dir := range strings.Fields("internal api audit cluster fsm identity node seal server store broker client cmd/hexrd sdk/python/src") {
		err := fs.WalkDir(root, dir, func(file string, _ fs.DirEntry, err error) error {
			if file == "internal/testcluster" || file == "internal/fault" {
				return fs.SkipDir
			}
			if ext := path.Ext(file); err != nil || ext != ".go" && ext != ".py" || strings.HasSuffix(file, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, file)
			visit(file, source)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestHelpFitsAndNamesNoCommit(t *testing.T) {
	t.Parallel()
	commit := regexp.MustCompile(`\b\d+[a-f][\da-f]{5,6}\b`)
	for _, args := range []string{"help", "help run", "help hide", "help environment"} {
		for line := range strings.SplitSeq(runInProcess(t, 0, strings.Fields(args)...), "\n") {
			if utf8.RuneCountInString(line) > helpWidth || commit.MatchString(line) {
				t.Errorf("hexrd %s exceeds %d columns, or names a commit: %s", args, helpWidth, line)
			}
		}
	}
}

func TestHelpStartsWithTheFirstCommand(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"--help", "run --help", "help run"} {
		text := runInProcess(t, 0, strings.Fields(args)...)
		if before, _, _ := strings.Cut(text, "hexrd run --import .env"); strings.Count(before, "\n") > 3 {
			t.Errorf("hexrd %s starts with:\n%s", args, before)
		}
	}
}

func TestHelpListsRunFirst(t *testing.T) {
	t.Parallel()
	if text := runInProcess(t, 0, "--help"); !regexp.MustCompile(`hexrd \[command\]\n\n.*:\n  run `).MatchString(text) {
		t.Errorf("run is not the first command:\n%s", text)
	}
}

func TestFlagsOfRunAndPutAreGrouped(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"run", "put"} {
		if text := runInProcess(t, 0, command, "--help"); !regexp.MustCompile(`Other flags:\n +-h, .*\n\n`).MatchString(text) {
			t.Errorf("add the other flags to flagGroups:\n%s", text)
		}
	}
}

// TestEnvironmentHelpIsComplete looks for hexrd's own names, and for other variables that Go code reads by a literal name.
func TestEnvironmentHelpIsComplete(t *testing.T) {
	t.Parallel()
	mention := regexp.MustCompile(`\b(HEXRD?_[A-Z_]*[A-Z])\b|os\.(?:Getenv|LookupEnv)\("(\w+)"\)`)
	documented := regexp.MustCompile(`\w+`).FindAllString(runInProcess(t, 0, "help", "environment"), -1)
	notForUsers := []string{"HEXRD_SIDECAR", "HEXRD_LAPTOP", "HEXRD_LAPTOP_CAS", "HEXRD_RUN_MARK", "PGSERVICE"} // between hexrd's own processes; read only to be ignored
	used := map[string]bool{"HEXRD_": true}
	productSource(t, func(file string, source []byte) {
		for _, m := range mention.FindAllStringSubmatch(string(source), -1) {
			name := m[1] + m[2]
			if used[name] = true; !slices.Contains(documented, name) && !slices.Contains(notForUsers, name) {
				t.Errorf("%s uses %s: add it to cmd/hexrd/environment.txt", file, name)
			}
		}
	})
	for _, name := range documented {
		if strings.HasPrefix(name, "HEXR") && !used[name] {
			t.Errorf("nothing uses %s: remove it from cmd/hexrd/environment.txt", name)
		}
	}
}

//go:build compat

package compat

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const commandLimit = 5 * time.Minute

// released is the binary of the release under test. It differs from lastRelease only in the tests of stored data.
func released(t *testing.T) string     { return variable(t, "HEXRD_RELEASED") }
func releasedTree(t *testing.T) string { return variable(t, "HEXRD_RELEASED_TREE") }
func lastRelease(t *testing.T) string  { return variable(t, "HEXRD_LAST_RELEASE") }
func current(t *testing.T) string      { return variable(t, "HEXRD_BIN") }

// level0Release is the binary of 0.1.0, the only release whose clusters start at feature level 0.
func level0Release(t *testing.T) string { return variable(t, "HEXRD_LEVEL0_RELEASE") }

// originalsRelease is the binary of 0.10.0, the last release whose projects keep copies of their rewritten files' readable secrets.
func originalsRelease(t *testing.T) string { return variable(t, "HEXRD_ORIGINALS_RELEASE") }

// releasedLevel is the highest feature level of the released binary, at which its clusters start.
func releasedLevel(t *testing.T) int { return decode[int](t, variable(t, "HEXRD_RELEASED_LEVEL")) }

func currentTree(t *testing.T) string {
	tree, err := filepath.Abs("../..")
	check(t, err)
	return tree
}

func variable(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Fatalf("%s is not set: run these tests with `make test-compat`", name)
	}
	return value
}

// try runs a program with further environment variables and returns its standard output. An error includes all output.
func try(t *testing.T, env []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandLimit)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", program, strings.Join(args, " "), err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// run is try for a program that must succeed.
func run(t *testing.T, env []string, program string, args ...string) string {
	t.Helper()
	out, err := try(t, env, program, args...)
	check(t, err)
	return out
}

// writeFile returns the name of a new temporary file with this content.
func writeFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

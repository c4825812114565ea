//go:build compat

package compat

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestCommandsAndProtos checks that every released command, flag, message, field, enum value and RPC is unchanged.
func TestCommandsAndProtos(t *testing.T) {
	t.Parallel()
	before, now := surface(t, releasedTree(t)), surface(t, currentTree(t))
	for _, line := range before {
		if !slices.Contains(now, line) {
			t.Errorf("removed or changed: %s", line)
		}
	}
	// The comparison sees only the protos that hexrd links.
	err := fs.WalkDir(os.DirFS(releasedTree(t)), ".", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".proto" && !slices.Contains(before, "file "+path) {
			t.Errorf("%s was not compared", path)
		}
		return err
	})
	check(t, err)
}

// surface runs a tree's cmd/hexrd with testdata/surface.go as its main, which also reaches hidden commands and flags.
func surface(t *testing.T, tree string) []string {
	t.Helper()
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{
		filepath.Join(tree, "cmd/hexrd/main.go"): filepath.Join(currentTree(t), "test/compat/testdata/surface.go"),
	}})
	check(t, err)
	out := run(t, nil, "go", "run", "-C", tree, "-overlay", writeFile(t, string(overlay)), "./cmd/hexrd")
	return strings.Split(strings.TrimSpace(out), "\n")
}

func TestPythonNames(t *testing.T) {
	t.Parallel()
	const source = "sdk/python/src"
	run(t, nil, variable(t, "HEXRD_GRIFFE_PYTHON"), "testdata/python_names.py",
		filepath.Join(releasedTree(t), source), filepath.Join(currentTree(t), source))
}

func TestOpenAPI(t *testing.T) {
	t.Parallel()
	const document = "api/openapi.yaml"
	run(t, nil, variable(t, "HEXRD_OASDIFF"), "breaking", "--fail-on", "WARN", "--severity-levels", "testdata/oasdiff-levels.txt",
		filepath.Join(releasedTree(t), document), filepath.Join(currentTree(t), document))
}

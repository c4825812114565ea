//go:build compat

package compat

import (
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/hexrdev/hexrd/internal/testcluster"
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
	run(t, nil, variable(t, "HEXRD_PYTHON"), "testdata/python_names.py",
		filepath.Join(releasedTree(t), source), filepath.Join(currentTree(t), source))
}

// TestOpenAPI allows the new response properties in oasdiff-added.txt. A property belongs there only if responses omit it until its
// feature is used, which TestResponsesFitReleasedSchemas checks.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	const document = "api/openapi.yaml"
	run(t, nil, variable(t, "HEXRD_OASDIFF"), "breaking", "--fail-on", "WARN", "--severity-levels", "testdata/oasdiff-levels.txt",
		"--err-ignore", "testdata/oasdiff-added.txt",
		filepath.Join(releasedTree(t), document), filepath.Join(currentTree(t), document))
}

func TestResponsesFitReleasedSchemas(t *testing.T) {
	t.Parallel()
	doc, err := openapi3.NewLoader().LoadFromFile(filepath.Join(releasedTree(t), "api/openapi.yaml"))
	check(t, err)
	node := testcluster.Start(t, 1)
	for _, c := range []struct{ caller, method, route, body string }{
		{rotator, "PUT", "/v1/secrets/{path}", `{"value":"v","metadata":{"a":"b"}}`},
		{rotator, "GET", "/v1/secrets/{path}", ""},
		{rotator, "POST", "/v1/secrets:batchGet", `{"paths":["k"]}`},
		{gateProvisioner, "PUT", "/v1/secrets/{path}", `{"value":"an-api-key","scope":"` + gateScope + `","binding":{"targets":[{"host":"api.example","place":"bearer"}]}}`},
		{rotator, "GET", "/v1/secrets/{path}:describe", ""},
		{rotator, "GET", "/v1/secrets", ""},
	} {
		req, err := http.NewRequestWithContext(t.Context(), c.method, "https://"+node.Addr()+strings.Replace(c.route, "{path}", "k", 1), strings.NewReader(c.body))
		check(t, err)
		resp, err := node.HTTP(c.caller).Do(req)
		check(t, err)
		var answer any
		check(t, json.NewDecoder(resp.Body).Decode(&answer))
		check(t, resp.Body.Close())
		schema := doc.Paths.Value(c.route).GetOperation(c.method).Responses.Status(http.StatusOK).Value.Content.Get("application/json").Schema
		if err := schema.Value.VisitJSON(answer); err != nil {
			t.Errorf("%s %s: %v", c.method, c.route, err)
		}
	}
}

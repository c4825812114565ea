package sourcecode

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/hexrdev/hexrd/internal/textfile"
)

func TestImports(t *testing.T) {
	for source, want := range map[string]string{
		"import a.b as c, d # import e":                             "a.b[]d[]",
		"from ..a import (\n b as c, # (d), it's\n e,\n)\nimport f": "..a[b e]f[]",
		"from a \\\r\n import b, \\\r\n c\r\nd, e = f":              "a[b c]",
		"try: import a; from . import*":                             "a[].[*]",
		"from importer import imports\nreimport (a)":                "importer[imports]",
		"'''\nimport a\n\\'''\nimport b'''\nimport c":               "c[]",
		"# '''\nq = \"'''\"\ndef f():\n\timport a\n'''":             "a[]",
		"raise E from e\nimport a":                                  "a[]",
	} {
		var got strings.Builder
		for module, names := range imports([]byte(source)) {
			fmt.Fprint(&got, module, names)
		}
		if got.String() != want {
			t.Errorf("%q: got %s, want %s", source, &got, want)
		}
	}
}

func TestNoRoleIsMissedSilently(t *testing.T) {
	t.Chdir(t.TempDir())
	const last = 600
	files := fstest.MapFS{
		fmt.Sprintf("m%d.py", last): {Data: []byte("@hexr_agent('crew', 'dev', 'a')\n")},
		"main.py":                   {Data: []byte("import large, m0\n")},
		"large.py":                  {Data: []byte(strings.Repeat("\n", textfile.MaxSize+1))},
	}
	for i := range last {
		files[fmt.Sprintf("m%d.py", i)] = &fstest.MapFile{Data: fmt.Appendf(nil, "import m%d\n", i+1)}
	}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	if got, _, err := DeclaredAgent([]string{"m0.py"}); got != "dev/crew/a" || err != nil {
		t.Errorf("a role in the last module: got %q, %v", got, err)
	}
	if got, _, err := DeclaredAgent([]string{"main.py"}); got != "dev/crew/a" || err == nil || !strings.Contains(err.Error(), "large.py") {
		t.Errorf("beside a large module: got %q, %v", got, err)
	}
	if err := walkModules([]string{"m0.py"}, last, func([]byte, bool) {}); err == nil {
		t.Error("the limit ended the search silently")
	}
}

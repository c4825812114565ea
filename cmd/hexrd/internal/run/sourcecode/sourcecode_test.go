package sourcecode

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestDeclaredAgent(t *testing.T) {
	const a, b = "@hexr_agent(name='crew', tenant='dev', role='a')\n", "@hexr.hexr_agent(\"crew\", \"dev\", \"b\")\n"
	const both = "dev/crew/a,dev/crew/b"
	for name, c := range map[string]struct {
		source  string
		modules map[string]string
		want    string
	}{
		"none":                {source: "print(1)"},
		"each role once":      {source: a + b + a, want: both},
		"main and a role":     {source: "@hexr_agent('crew', 'dev', role=None)\n" + a + "@hexr_agent('crew', 'dev', 'main')", want: "dev/crew,dev/crew/a"},
		"another agent":       {source: a + "@hexr_agent('bank', 'dev', 'b')\n", want: "dev/crew/a"},
		"comments and texts":  {source: "# " + b + "'''it's\n" + b + "'''\n" + a, want: "dev/crew/a"},
		"nested brackets":     {source: a + "@hexr_agent(\n 'crew', 'dev', # :)\n about=dict(role='x', s=')'),\n role='b',\n)\n", want: both},
		"constants and calls": {source: "T: str = 'dev'\nB = 'b'\n" + a + "writer = hexr_agent('crew', tenant=T, role=B)\n", want: both},
		"a computed role":     {source: "def f(role):\n  role = 'x'\n  @hexr_agent('crew', 'dev', role=role)\n", want: "dev/crew"},
		"computed and known":  {source: "@hexr_agent('crew', 'dev', role='x' + y)\n" + a, want: "dev/crew/a"},
		"a list in a name":    {source: "@hexr_agent('crew', 'dev', 'a,/hexr/operator/ann')\n", want: "dev/crew"},
		"saved on Windows":    {source: "\ufeff" + strings.ReplaceAll(a+b, "\n", "\r\n"), want: both},
		"imports in a cycle":  {"import os, one as x\n", map[string]string{"one.py": a + "from two import f\n", "two.py": b + "import main\n"}, both},
		"a package":           {"from team import (\n one,\n)\n", map[string]string{"src/team/one.py": a + "from . import two\n", "src/team/two.py": b}, both},
		"not imported":        {a, map[string]string{"two.py": b}, "dev/crew/a"},
		"a library's agent":   {"import one\n", map[string]string{"one.py": "@hexr_agent('crew', 'dev')\n"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			files := fstest.MapFS{"main.py": {Data: []byte(c.source)}}
			for file, source := range c.modules {
				files[file] = &fstest.MapFile{Data: []byte(source)}
			}
			if err := os.CopyFS(".", files); err != nil {
				t.Fatal(err)
			}
			for _, command := range []string{"python main.py", "python -m main", "uvicorn main:app"} {
				if got, _, _ := DeclaredAgent(strings.Fields(command)); got != c.want {
					t.Errorf("%s: got %q, want %q", command, got, c.want)
				}
			}
		})
	}
}

// FuzzParsePython checks that a declaration never names more than one role of one agent.
func FuzzParsePython(f *testing.F) {
	f.Add("from . import (a, b)\nT = 'dev'\n@hexr_agent('crew', tenant=T, role=\"a\")\n")
	f.Fuzz(func(t *testing.T, source string) {
		for module := range imports([]byte(source)) {
			if module == "" {
				t.Error("imported a module without a name")
			}
		}
		for _, d := range parsePython(source).declarations {
			if id := d.agent + d.role; strings.Count(id, "/") != 1 || strings.Contains(id, ",") {
				t.Errorf("declared %+v", d)
			}
		}
	})
}

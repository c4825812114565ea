package dotenv

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These programs print the variables of each file in their arguments.
const (
	pythonReader = `import dotenv, json, sys
print(json.dumps([{k: v for k, v in dotenv.dotenv_values(f).items() if v is not None} for f in sys.argv[1:]]))`
	nodeReader = `console.log(JSON.stringify(process.argv.slice(1).map(f => require("dotenv").parse(fs.readFileSync(f)))))`
)

// unnested is the one exception: hexrd expands nested defaults as a shell does, so python-dotenv gets what they mean there.
var unnested = strings.NewReplacer("${UNSET:-${V}}", "${V}", "${FROM_SHELL:-${V}}", "${FROM_SHELL}")

// TestLibraries compares generated files with python-dotenv and Node's dotenv. A variable has the value that both give it, or a
// message names its line. `make test-dotenv` installs the two.
func TestLibraries(t *testing.T) {
	libraries := os.Getenv("HEXRD_DOTENV_LIBRARIES")
	if libraries == "" {
		t.Skip("run by make test-dotenv")
	}
	t.Setenv("FROM_SHELL", "outside")
	t.Setenv("NODE_PATH", filepath.Join(libraries, "node_modules"))
	t.Chdir(t.TempDir())
	var paths, forPython []string
	var files []generated
	for seed := range uint64(1000) {
		paths, files = append(paths, fmt.Sprint(seed, ".env")), append(files, generator{rand.New(rand.NewPCG(seed, 0))}.file())
		forPython = append(forPython, paths[seed]+".python")
		text := files[seed].text
		if err := errors.Join(os.WriteFile(paths[seed], []byte(text), 0o600), os.WriteFile(forPython[seed], []byte(unnested.Replace(text)), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	python := readWith(t, forPython, filepath.Join(libraries, "bin", "python"), "-c", pythonReader)
	node := readWith(t, paths, "node", "-e", nodeReader)
	var refused, variables, warnings int
	for i, file := range files {
		env, err := Read(paths[i])
		if err != nil {
			if refused++; !file.broken || !strings.Contains(err.Error(), ": line ") {
				t.Errorf("%q: %v", file.text, err)
			}
			continue
		}
		file.compare(t, env, python[i], node[i])
		variables, warnings = variables+len(env.Variables()), warnings+len(env.Warnings)
	}
	t.Logf("%d files refused; the others have %d variables and %d warnings", refused, variables, warnings)
	if refused > len(files)/4 || warnings > variables*2/3 {
		t.Error("messages excuse too much for the comparison to mean something")
	}
}

func readWith(t *testing.T, paths []string, program string, args ...string) (values []map[string]string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, append(args, paths...)...).Output()
	if err == nil {
		err = json.Unmarshal(out, &values)
	}
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	return values
}

type generated struct {
	text   string
	lines  map[string]int // of each name's last assignment
	broken bool           // it has syntax that one of the libraries lacks, so hexrd may refuse it
}

func (g generated) compare(t *testing.T, env *Env, python, node map[string]string) {
	t.Helper()
	ours := valuesOf(env)
	for name, line := range g.lines {
		value, set := ours[name]
		agrees := func(library map[string]string) bool {
			theirs, has := library[name]
			return has == set && theirs == value
		}
		// A stray quote can pull this line into an earlier value, whose line then has the warning.
		warned := slices.ContainsFunc(env.Warnings, func(w Warning) bool {
			earlier, _, _ := strings.Cut(w.Text, " ")
			return w.At.Line == line || w.At.Line < line && strings.Count(ours[earlier]+node[earlier], "\n") >= line-w.At.Line
		})
		if !agrees(python) && (set || !warned) || !agrees(node) && !warned {
			t.Errorf("%q: %s is %q, in Python %q and in Node %q; warnings: %v", g.text, name, value, python[name], node[name], env.Warnings)
		}
	}
}

type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// mostly returns usual, or in one case of n one of the others.
func (g generator) mostly(n int, usual string, others ...string) string {
	if g.IntN(n) > 0 {
		return usual
	}
	return g.pick(others...)
}

func (g generator) file() generated {
	f := generated{text: "V=first\n", lines: map[string]int{"V": 1}}
	for i := range 1 + g.IntN(10) {
		f.text += g.mostly(3, "", "\n", " \t\n", "# it's a \"comment\"\n", "  #A=1\n", "\u00a0\n")
		name := g.mostly(12, "V", "lower_", "export", "my-key", "a.b", "9", "É") + fmt.Sprint(i)
		bare := g.IntN(40) == 0
		if !bare {
			name = g.mostly(20, name, "V")
		}
		f.lines[name] = 1 + strings.Count(f.text, "\n")
		f.text += g.mostly(4, "", " ", "\t", "export ", "  export\t") + g.mostly(40, name, "'"+name+"'")
		switch {
		case bare:
		case g.IntN(25) == 0:
			f.broken = true
			f.text += g.pick(": yaml", "=`two\nlines`", `="open`, "='open", `=close"`, `="a"b`, `='it's'`, `="C:\data\"`, `='C:\'`, "=${UNSET}", "=a \\\n  b", " x=1")
		default:
			f.text += g.mostly(6, "=", " = ", "= ", "\t=", "=\u00a0") + g.value()
		}
		f.text += g.mostly(4, "", " ", " # comment", "\t# it's \"so\"", "#tight") + "\n"
	}
	f.text = g.mostly(5, "", "\ufeff") + strings.ReplaceAll(strings.TrimSuffix(f.text, g.pick("", "\n")), "\n", g.mostly(3, "\n", "\r\n", "\r\n", "\r"))
	return f
}

func (g generator) value() string {
	quote, text := g.mostly(20, g.pick("", `"`, "'"), "`"), ""
	special := map[string][]string{`"`: {"\n", "'", `\"`}, "'": {"\n", `"`, `\'`}, "": {`x"`, "x'", `\`}, "`": {`"`, "'"}}[quote]
	for range g.IntN(5) {
		text += g.mostly(3, g.pick("sk-Ab3_x", "42", " ", "https://u:p@h/?a=b&c=%20", "YQ+/==", "é", "密码", "🔑", "{a: [1]}", ";", "!*~^|<>"),
			g.pick(special...),
			g.pick("#", " #", "`", "=", "\t", "“", "”", "’", "–", "…"),
			g.pick(`\n`, `\r`, `\t`, `\\`, `\\n`, `\a`, `\b`, `\f`, `\v`, `\d`, `\u00e9`, `\x41`, `\$ `, `\0`),
			g.pick("$5", "$$ ", "$V", "${V}", "${FROM_SHELL}", "${UNSET:-}", "${UNSET:-a b}", "${V:-x}", "${V:?x}", "${UNSET:-${V}}", "${FROM_SHELL:-${V}}", "$(id)"),
			g.pick("\u00a0", "\u200b", "\u200e", "\u00ad", "\u3000", "\u2028", "\u0085", "x\ufeff", "\x1b[200~", "\x1f", "\f"))
	}
	return quote + text + quote
}

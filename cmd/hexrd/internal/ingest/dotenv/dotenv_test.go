package dotenv

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// read saves files and reads them.
func read(t *testing.T, files ...string) (*Env, error) {
	t.Helper()
	var paths []string
	for _, text := range files {
		path := filepath.Join(t.TempDir(), ".env")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return Read(paths...)
}

func valuesOf(env *Env) map[string]string {
	values := map[string]string{}
	for _, v := range env.Variables() {
		values[v.Name] = v.Value
	}
	return values
}

// TestParse: files as people and editors write them. TestLibraries compares with python-dotenv itself.
func TestParse(t *testing.T) {
	t.Setenv("FROM_OUTSIDE", "out")
	for file, want := range map[string]map[string]string{
		"":                                           {},
		"A=1\r\nB=2\r\n":                             {"A": "1", "B": "2"},
		"\ufeffA=1\n\n# B=2\n export C = 3 \n":       {"A": "1", "C": "3"},
		"A=pa$$word$5\nB=\"x$A\"\nC='$(id)'":         {"A": "pa$$word$5", "B": "x$A", "C": "$(id)"},
		"A=a#b\nB=#b\nC=a # b # c\nD= # c\nE=":       {"A": "a#b", "B": "#b", "C": "a", "D": "", "E": ""},
		"A=\"a # b\" # c\nB='it\\'s' \nC=it's":       {"A": "a # b", "B": "it's", "C": "it's"},
		`A="{\"key\": \"C:\\new\\n\"}"`:              {"A": `{"key": "C:\new\n"}`},
		`A={"key": "value"}`:                         {"A": `{"key": "value"}`},
		"A=\"one\r\ntwo\"\nB='1\n2\n'\nC=\"\\n\"":    {"A": "one\ntwo", "B": "1\n2\n", "C": "\n"},
		"A=1\nB=${A}2${FROM_OUTSIDE}${NO:-3}${NO:-}": {"A": "1", "B": "12out3"},
		"A=1\nA=2":                                   {"A": "2"},

		`DIR="C:\\data\\"` + "\nTOKEN=abc\nCOLOR=\"#fff\"": {"DIR": `C:\data\`, "TOKEN": "abc", "COLOR": "#fff"},
		`DIR='C:\\data\\'` + "\nNAME='x'":                  {"DIR": `C:\data\`, "NAME": "x"},
		"my-key=1\na.b=2\nBARE\nOTHER=${a.b}":              {"OTHER": "2"},
		"\xff\xfeA\x00=\x001\x00\r\x00\n\x00":              {"A": "1"},
		"VAULT_HOST=vault:8200":                            {"VAULT_HOST": "vault:8200"},

		"A=one\nB=two\nC=${A:-${B}}\nD=${A:-${NO}}": {"A": "one", "B": "two", "C": "one", "D": "one"},
		"A=\nB=${A:-<${NO:-${A:-x}}>}}\nC=${A:-x}":  {"A": "", "B": "<x>}", "C": ""},
	} {
		got, err := read(t, file)
		if err != nil || !maps.Equal(valuesOf(got), want) {
			t.Errorf("%q gives %v, %v", file, got, err)
		}
	}
}

// TestErrors: an error says where to look, and quotes nothing.
func TestErrors(t *testing.T) {
	for file, want := range map[string]string{
		"A=1\n\nKEY=-----BEGIN-----\ncanary\n-----END-----": "line 3",
		"# x\nA=\"canary\nB=2\n":                            "line 2",
		"A='1\n2'\nB=\"canary\"canary\n":                    "line 3",
		"A=1\nB=${canary}":                                  "line 2",
		"A=${NO:-${canary}}":                                "neither this file nor the shell",
		"A=${NO:-${canary}":                                 "not closed",
		`{"A":"canary=="}`:                                  "--from json",
		"apiVersion: v1\nkind: Secret":                      "--from kubernetes",
		"canary: 1":                                         "line 1",
		"A=1\r\nB\x00=\x002\x00":                            "UTF-16",
		"A=1\nB=caf\xe9":                                    "line 2 is not valid text",
		"A=op://dev/canary/credential":                      "op inject -i",
		"A=\"encrypted:BDqDBibm4canary\"":                   "dotenvx decrypt",
		"A=ENC[AES256_GCM,data:canary]":                     "sops -d",
		"$ANSIBLE_VAULT;1.1;AES256\ncanary":                 "ansible-vault view",

		"A=xxxxxxxx\n" + strings.Repeat("A=${A}${A}\n", 27):                                 "line 19 has a value larger than 1 MiB",
		"A=xxxxxxxx\n" + strings.Repeat("A=${A}${A}\n", 17) + strings.Repeat("B=${A}\n", 9): "line 21 brings the values to more than 4 MiB",
	} {
		_, err := read(t, file)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%.80q gives %v", file, err)
		}
	}
}

func TestWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"my-key=canary":       "left out",
		"canary":              "left out",
		"A=canary#1":          "Node's dotenv reads that as a comment",
		"A=`canary`":          "backticks",
		`A="canary\\"`:        "Node's dotenv keeps the backslashes",
		"A=pa$canary":         "Docker Compose expands it",
		"A=${canary:?}":       "Docker Compose expands it",
		"A='${FIRST}'":        "Docker Compose keep it",
		"A=${NO:-${FIRST}}":   "as in a shell",
		"A=“canary”":          "curly quotes",
		"A=canary\u200b":      "invisible",
		`A="C:\new\canary"`:   "Windows path",
		"A=\"canary\nB=2\"":   "closing quote",
		"A=$(cat canary)":     "runs no commands",
		"A=1 # hexrd: --to x": "line above",
		"# Hexrd: --to x":     "exactly",
		"## hexr --to x":      "exactly",
		"# hexrd: to https:":  "exactly",
		"# hexrd: --to x":     "directly above",
	} {
		env, err := read(t, "FIRST='pa$$ #1' # all libraries agree\n"+line)
		if err != nil || len(env.Warnings) != 1 {
			t.Fatalf("%q gives %v, %v", line, env, err)
		}
		if w := env.Warnings[0]; w.At.Line != 2 || !strings.Contains(w.Text, want) || strings.Contains(w.Text, "canary") {
			t.Errorf("%q gives %v", line, w)
		}
	}
}

// TestFlagsStayWithTheirVariable: a later file doesn't expose a key, and a comment never slips to another one.
func TestFlagsStayWithTheirVariable(t *testing.T) {
	env, err := read(t, "# hexrd: --to a\n#hexrd: --query k\nA=op://a/b/c\nB=1\n# hexrd: --to b\n# OLD=1\nC=1\n# hexrd: stores this\nD=1", "A=${B}2")
	if err != nil || env.Get("A") != "12" {
		t.Fatal(env, err)
	}
	for _, v := range env.Variables() {
		if want := map[string]string{"A": "--to a --query k"}[v.Name]; v.Flags != want {
			t.Errorf("%s has the flags %q", v.Name, v.Flags)
		}
	}
}

// FuzzParse: a .env file is read, or refused with its name.
func FuzzParse(f *testing.F) {
	f.Add([]byte("A=1\n# hexrd: --to x\nexport B='x'\nC=\"${A}\" # c\n"))
	f.Add([]byte("=\n${"))
	f.Add([]byte("A=${B:-${C:-x}}"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if err := new(Env).Parse(".env", file); err != nil && !strings.HasPrefix(err.Error(), ".env") {
			t.Fatal(err)
		}
	})
}

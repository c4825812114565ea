package dotenv

import (
	"maps"
	"strings"
	"testing"
)

// TestParse: files as people and editors write them. sdk/python/tests compares with python-dotenv itself.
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
	} {
		got, err := Parse([]byte(file))
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%q gives %q, %v", file, got, err)
		}
	}
}

// TestErrors: an error says where to look, and quotes nothing.
func TestErrors(t *testing.T) {
	for file, want := range map[string]string{
		"A=1\n\nKEY=-----BEGIN-----\ncanary\n-----END-----": "line 4",
		"# x\nA=\"canary\nB=2\n":                            "line 2",
		"A='1\n2'\nB=\"canary\"canary\n":                    "line 3",
		"A=1\nB=${canary}":                                  "line 2",
		"canary: 1":                                         "line 1",
		"\xff\xfeA\x00=\x00":                                "UTF-8",
	} {
		_, err := Parse([]byte(file))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%q gives %v", file, err)
		}
	}
}

// FuzzParse: a .env file is read, or refused.
func FuzzParse(f *testing.F) {
	f.Add([]byte("A=1\nexport B='x'\nC=\"${A}\" # c\n"))
	f.Add([]byte("=\n${"))
	f.Fuzz(func(t *testing.T, file []byte) {
		values, err := Parse(file)
		if (err == nil) == (values == nil) {
			t.Fatal("neither values nor an error, or both")
		}
	})
}

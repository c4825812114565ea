package importer

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/fsm"
)

const secretHead = "kind: Secret\nmetadata: {name: db}\n"

var exports = []struct {
	read       func(io.Reader) ([]Entry, error)
	split      bool
	text, want string
}{
	{ReadJSON, false, `{"B": "é\r\n", "A": 1.10, "E": "", "N": null}`, `A="1.10" B="é\r\n" E="" N: it is null`},
	{ReadJSON, false, `{"db": {"u": 1}, "k": {"value": "v"}, "text": "{}"}`, `db=object"{\"u\":1}" k="v" text="{}"`},
	{ReadJSON, true, `{"db": {"u": "x", "l": [1]}, "k": "v"}`, `db/l="[1]" db/u="x" k="v"`},
	{ReadJSON, false, `[{"key": "A", "value": "v", "type": "shared", "tags": []}]`, `A="v"`},
	{ReadJSON, false, `[{"key": "A", "value": "v"}, {"key": "B", "val": "hunter2"}]`, `item 2 needs`},
	{ReadJSON, false, `{"A": "hunter2", "A": "b"}`, `A: several`},
	{ReadJSON, true, `{"a/b": "hunter2", "a": {"b": "c"}}`, `a/b: several`},
	{ReadJSON, false, `{"A": {"p": "hunter2", "p": "b"}}`, `A: its JSON has a duplicate key`},
	{ReadJSON, false, `[{"key": "A", "value": "hunter2\ud800"}]`, `A: its JSON has`},
	{ReadJSON, false, `{"a b": "hunter2"}`, `a b: not a valid path`},
	{ReadJSON, false, `{"A": "ENC[AES256_GCM,data:hunter2]"}`, `A: it is encrypted`},
	{ReadJSON, false, `{"A": "hexr~A"}`, `A: it contains a`},
	{ReadJSON, false, "{\n\"A\": hunter2}", `line 2 is not valid JSON`},
	{ReadJSON, false, `{"A": "hunter2"`, `line 1 is not valid JSON`},
	{ReadJSON, false, `{"A": "a"} {"B": "hunter2"}`, `line 1 is not valid JSON`},
	{ReadJSON, false, `"hunter2"`, `expected`},
	{ReadJSON, false, "\n", `the input is empty`},

	{ReadKubernetes, false, secretHead + "data: {a: eA==, b: eA==}\nstringData: {b: 010}\n---\n# end\n", `db=object"{\"a\":\"x\",\"b\":\"010\"}"`},
	{ReadKubernetes, true, secretHead + "data: {a: /wA=}\nstringData:\n  pem: |\n    x\n    y\n", `db/a="\xff\x00" db/pem="x\ny\n"`},
	{ReadKubernetes, false, secretHead + "data: {a: /wA=}", `db: a JSON object can't hold`},
	{ReadKubernetes, true, secretHead + "data: {a: hunter2}", `db: its data is not base64`},
	{ReadKubernetes, true, secretHead + "type: helm.sh/release.v1\ndata: {a: eA==}", `db: its type is helm`},
	{ReadKubernetes, false, "kind: Service\nmetadata: {name: db}\n---\n" + secretHead + "data: {value: eA==}", `db: its kind is Service db="x"`},
	{ReadKubernetes, true, `{"kind": "SecretList", "items": [{"metadata": {"name": "db"}, "stringData": {"a": "\/\ud83d\ude00"}}]}`, `db/a="/😀"`},
	{ReadKubernetes, true, "kind: List\nitems:\n- {kind: Secret, metadata: {name: db}, data: {a: eA==}}", `db/a="x"`},
	{ReadKubernetes, false, secretHead + "data: hunter2", `not a valid Kubernetes manifest: check line 3`},
	{ReadKubernetes, false, secretHead + "stringData: {a: *hunter2 }", `not a valid Kubernetes manifest`},
	{ReadKubernetes, false, secretHead + "stringData: {a: hunter2, a: b}", `not a valid Kubernetes manifest`},
	{ReadKubernetes, false, `{"kind": "Secret", "stringData": {"a": "hunter2", "a": "b"}}`, `not a valid Kubernetes manifest`},
	{ReadKubernetes, false, `{"A": "hunter2"}`, `document 1 has no kind`},
	{ReadKubernetes, false, `{"kind": "Secret"} {"kind": "Secret", "data": {"a": "hunter2"`, `not a valid Kubernetes manifest: check document 2`},
	{ReadKubernetes, false, secretHead + "data: {a: eA==}\nstringdata: {b: hunter2}", `db: unknown field "stringdata"`},
	{ReadKubernetes, false, secretHead + "stringData:\npassword: hunter2", `db: unknown field "password"`},
	{ReadKubernetes, false, "kind: Secret\nmetadata: {name: db, data: {a: eA==}}", `db: unknown field "metadata.data"`},
	{ReadKubernetes, false, `{"kind": "Secret", "metadata": {"name": "db"}, "string_data": {"a": "hunter2"}}`, `db: unknown field "string_data"`},
	{ReadKubernetes, false, "kind: List\nItems: [{kind: Secret}]", `List: unknown field "Items"`},
	{ReadKubernetes, true, secretHead + "apiVersion: v1\nimmutable: true\nstatus: {}\nstringData: {a: &v x, b: *v}", `db/a="x" db/b="x"`},
	{ReadKubernetes, true, `{"kind": "Secret", "metadata": {"name": "db"}, "data": null, "stringData": {"a": "null"}}`, `db/a="null"`},
	{ReadKubernetes, true, `{"Kind": "SecretList", "Items": [{"Metadata": {"Name": "db"}, "stringdata": {"Name": "x"}}]}`, `db/Name="x"`},
}

func describe(entries []Entry, err error, split bool) string {
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	for _, e := range NewPlan(entries, Config{Split: split}).Entries {
		switch {
		case e.Err != nil:
			fmt.Fprintf(&out, "%s: %v ", e.Path, e.Err)
		case e.Skipped != "":
			fmt.Fprintf(&out, "%s: %s ", e.Path, e.Skipped)
		case e.object:
			fmt.Fprintf(&out, "%s=object%q ", e.Path, e.Value)
		default:
			fmt.Fprintf(&out, "%s=%q ", e.Path, e.Value)
		}
	}
	return out.String()
}

func TestExports(t *testing.T) {
	for _, c := range exports {
		notepad := "\ufeff" + strings.ReplaceAll(c.text, "\n", "\r\n")
		var powershell []byte
		for _, r := range notepad {
			powershell = append(powershell, byte(r), byte(r>>8))
		}
		for _, saved := range []string{c.text, notepad, string(powershell)} {
			entries, err := c.read(strings.NewReader(saved))
			if got := describe(entries, err, c.split); !strings.HasPrefix(got, c.want) || strings.Contains(got, "hunter2") {
				t.Errorf("%q:\ngot  %s\nwant %s", saved, got, c.want)
			}
		}
	}
	if _, err := ReadJSON(strings.NewReader("{\"A\": \"caf\xe9\"}")); err == nil {
		t.Error("Latin-1 was accepted")
	}
}

// FuzzExports also checks that a plan and a node agree on which paths are valid.
func FuzzExports(f *testing.F) {
	for _, c := range exports {
		f.Add(c.text)
	}
	for text := range toolOutputs {
		f.Add(text)
	}
	for _, path := range []string{"", ".", "a/../b", "/a", "a/", "a//b", "a\n", "é", ".a/b_-", strings.Repeat("a", 512), strings.Repeat("a", 513)} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, text string) {
		fromJSON, _ := ReadJSON(strings.NewReader(text))
		fromYAML, _ := ReadKubernetes(strings.NewReader(text))
		for _, e := range NewPlan(append(append(fromJSON, fromYAML...), Entry{Path: text}), Config{Split: true, MapNames: len(text)%2 == 0}).Entries {
			if _, err := fsm.ParsePath(e.Path); (err == nil) != ((&Entry{Path: e.Path}).validate() == nil) {
				t.Errorf("%q: a node says %v", e.Path, err)
			}
		}
	})
}

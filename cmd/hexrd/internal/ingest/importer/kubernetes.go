package importer

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/internal/kvdata"
)

// manifest is a Kubernetes object or a list of them. It ignores annotations, where kubectl keeps a copy of the values.
type manifest struct {
	Kind, Type string
	Metadata   struct {
		Name  string
		Other otherFields `yaml:",inline"`
	}
	Data       map[string]string
	StringData map[string]yaml.Node `yaml:"stringData"`
	Items      []manifest
	Other      otherFields `yaml:",inline"`
}

// otherFields are those that the import does not read.
type otherFields map[string]yaml.Node

// misplaced fails if a field that Kubernetes does not know has content, which the import would lose.
func (m manifest) misplaced() error {
	var names []string
	for name, n := range m.Other {
		empty := n.ShortTag() == "!!null" || n.Value == "" && len(n.Content) == 0
		if !empty && !slices.Contains([]string{"apiVersion", "immutable", "sops"}, name) {
			names = append(names, name)
		}
	}
	for name := range m.Metadata.Other {
		if strings.EqualFold(name, "data") || strings.EqualFold(name, "stringData") {
			names = append(names, "metadata."+name)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("unknown field %.64q: check its spelling and indentation. A Secret's values belong in data or stringData", slices.Min(names))
}

// errorLine finds the only part of a parser's error that can't quote a value.
var errorLine = regexp.MustCompile(`\bline [1-9]\d*`)

// ReadKubernetes reads Secrets, and lists of them, from a stream of YAML or JSON documents.
func ReadKubernetes(r io.Reader) ([]Entry, error) {
	text, err := readExport(r)
	if err != nil {
		return nil, err
	}
	next, err := documentsOf(text)
	if err != nil {
		return nil, err
	}
	var entries []Entry
	budget := yamlBudget(len(text) + maxYAMLWork)
	for n := 1; ; n++ {
		var document yaml.Node
		var m *manifest
		if err = next(&document); err == nil {
			if !budget.spend(&document, 0) {
				return nil, errTooMany
			}
			err = document.Decode(&m)
		}
		switch {
		case errors.Is(err, io.EOF):
			return entries, nil
		case err != nil:
			return nil, fmt.Errorf("not a valid Kubernetes manifest: check %s", cmp.Or(errorLine.FindString(err.Error()), fmt.Sprint("document ", n)))
		case m == nil: // only comments
		case m.Kind == "":
			return nil, fmt.Errorf("document %d has no kind: expected the output of `kubectl get secrets -o yaml`", n)
		default:
			entries = append(entries, m.entries()...)
		}
	}
}

func (m manifest) entries() (entries []Entry) {
	itemKind, isList := strings.CutSuffix(m.Kind, "List")
	if !isList {
		return []Entry{m.entry()}
	}
	if err := m.misplaced(); err != nil && (itemKind == "" || itemKind == "Secret") {
		entries = append(entries, Entry{Path: m.Kind, Err: err})
	}
	for _, item := range m.Items {
		item.Kind = cmp.Or(item.Kind, itemKind) // the items of a SecretList have none
		entries = append(entries, item.entries()...)
	}
	return entries
}

func (m manifest) entry() Entry {
	e := Entry{Path: m.Metadata.Name, Fields: kvdata.Data{}, Err: m.misplaced()}
	switch {
	case m.Kind != "Secret":
		return Entry{Path: e.Path, Skipped: "its kind is " + m.Kind}
	case m.Type == "kubernetes.io/service-account-token", m.Type == "bootstrap.kubernetes.io/token", m.Type == "helm.sh/release.v1":
		return Entry{Path: e.Path, Skipped: "its type is " + m.Type}
	}
	for key, encoded := range m.Data {
		value, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil {
			e.Err = errors.New("its data is not base64: plain text belongs in stringData")
		}
		e.Fields[key] = string(value)
	}
	for key, node := range m.StringData {
		var value string
		if node.Decode(&value) != nil || !strings.HasPrefix(node.ShortTag(), "!!") { // YAML takes a leading ! for a tag, and drops that word
			e.Err = errors.New("a value in its stringData starts with a character that has a meaning in YAML, such as !: put that value in quotes")
		}
		e.Fields[key] = value
	}
	return e
}

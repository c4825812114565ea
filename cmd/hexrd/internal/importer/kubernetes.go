package importer

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/internal/kvdata"
)

// manifest is a Kubernetes object or a list of them. It omits annotations, where kubectl keeps a copy of the values.
type manifest struct {
	Kind, Type string
	Metadata   struct{ Name string }
	Data       map[string]string
	StringData map[string]string `yaml:"stringData"`
	Items      []manifest
}

// errorLine finds the only part of a parser's error that can't quote a value.
var errorLine = regexp.MustCompile(`\bline \d+`)

// ReadKubernetes reads Secrets, and lists of them, from a stream of YAML or JSON documents.
func ReadKubernetes(r io.Reader) ([]Entry, error) {
	text, err := readExport(r)
	if err != nil {
		return nil, err
	}
	decode := yaml.NewDecoder(bytes.NewReader(text)).Decode
	if json.NewDecoder(bytes.NewReader(text)).Decode(&struct{}{}) == nil { // the YAML parser refuses some of JSON's escapes
		stream := json.NewDecoder(bytes.NewReader(text))
		decode = func(into any) error {
			var document json.RawMessage
			if err := stream.Decode(&document); err != nil {
				return err
			}
			return decodeExactly(document, into)
		}
	}
	var entries []Entry
	for n := 1; ; n++ {
		var m *manifest
		switch err := decode(&m); {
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
	for _, item := range m.Items {
		item.Kind = cmp.Or(item.Kind, itemKind) // the items of a SecretList have none
		entries = append(entries, item.entries()...)
	}
	return entries
}

func (m manifest) entry() Entry {
	e := Entry{Path: m.Metadata.Name, Fields: kvdata.Data{}}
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
	for key, value := range m.StringData {
		e.Fields[key] = value
	}
	return e
}

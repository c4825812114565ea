package importer

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"strings"

	"go.yaml.in/yaml/v3"
)

// documentsOf returns a function that parses the next document of a YAML or JSON stream, or returns io.EOF.
func documentsOf(text []byte) (next func(*yaml.Node) error, _ error) {
	if err := checkJSONSize(text); err != nil {
		return nil, err
	}
	text = shortenHugeValues(text)
	if json.NewDecoder(bytes.NewReader(text)).Decode(&struct{}{}) == nil { // the YAML parser refuses some of JSON's escapes
		tokens := jsontext.NewDecoder(bytes.NewBuffer(text))
		return func(n *yaml.Node) error {
			defer foldNames(n)
			return parseJSON(tokens, n)
		}, nil
	}
	stream := yaml.NewDecoder(bytes.NewReader(text))
	return func(n *yaml.Node) error { return stream.Decode(n) }, checkYAMLSize(text)
}

func parseJSON(tokens *jsontext.Decoder, n *yaml.Node) error {
	token, err := tokens.ReadToken()
	if err != nil {
		return err
	}
	switch token.Kind() {
	case '{':
		n.Kind = yaml.MappingNode
	case '[':
		n.Kind = yaml.SequenceNode
	case '"':
		n.SetString(token.String())
		return nil
	default:
		n.Kind, n.Value = yaml.ScalarNode, token.String()
		return nil
	}
	for tokens.PeekKind() != '}' && tokens.PeekKind() != ']' {
		child := new(yaml.Node)
		if err := parseJSON(tokens, child); err != nil {
			return err
		}
		n.Content = append(n.Content, child)
	}
	_, err = tokens.ReadToken()
	return err
}

// foldNames lets a JSON manifest spell its fields in any case, as serializers such as .NET's do.
func foldNames(n *yaml.Node) {
	for i, child := range n.Content {
		if n.Kind == yaml.SequenceNode {
			foldNames(child)
		} else if i%2 == 1 {
			key := n.Content[i-1]
			for _, name := range []string{"apiVersion", "kind", "type", "immutable", "metadata", "name", "data", "stringData", "items"} {
				if strings.EqualFold(key.Value, name) {
					key.Value = name
				}
			}
			if key.Value == "metadata" || key.Value == "items" {
				foldNames(child)
			}
		}
	}
}

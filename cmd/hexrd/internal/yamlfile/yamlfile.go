// Package yamlfile bounds what a YAML config file can cost. The library has no limits of its own. It builds 100 bytes of tree for
// a byte of text, compares all pairs of a mapping's keys, and writes a line of error for each equal pair and each wrong entry.
package yamlfile

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

const (
	maxSize    = 1 << 20
	maxEntries = 1000 // of one mapping or list
)

// Unmarshal is yaml.Unmarshal for a text that passes Check.
func Unmarshal(text []byte, out any) error {
	if err := Check(text); err != nil {
		return err
	}
	return yaml.Unmarshal(text, out)
}

// Check returns the first reason not to decode the text's first document.
func Check(text []byte) error {
	if len(text) > maxSize {
		return fmt.Errorf("the file is larger than %d MiB", maxSize>>20)
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return err
	}
	return check(&document)
}

func check(n *yaml.Node) error {
	entries := len(n.Content)
	if n.Kind == yaml.MappingNode {
		entries /= 2 // keys and values alternate
		lines := map[string]int{}
		for i := range entries {
			key := n.Content[2*i]
			if first, repeated := lines[key.Value]; repeated {
				return fmt.Errorf("line %d: key %.64q already defined at line %d", key.Line, key.Value, first)
			}
			lines[key.Value] = key.Line
		}
	}
	if entries > maxEntries {
		return fmt.Errorf("line %d: a mapping or list has %d entries, and the limit is %d", n.Line, entries, maxEntries)
	}
	for _, child := range n.Content {
		if err := check(child); err != nil {
			return err
		}
	}
	return nil
}

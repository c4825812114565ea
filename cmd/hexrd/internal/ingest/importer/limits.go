package importer

import (
	"bytes"
	"errors"

	"github.com/go-json-experiment/json/jsontext"
	"go.yaml.in/yaml/v3"
)

// Two bytes of input can become 200 in a parser's tree, so a limit on the size is not enough.
const (
	maxJSONTokens = 1_000_000
	maxJSONItems  = 100_000 // in one list
	maxYAMLMarks  = 500_000
	maxYAMLWork   = 64 << 20 // beyond the input's size
)

var errTooMany = errors.New("the input has too many names and values: import it in parts")

func checkJSONSize(text []byte) error {
	if tokensLeft(text, maxJSONTokens) < 0 {
		return errTooMany
	}
	return nil
}

// tokensLeft subtracts the tokens before the first syntax error from a limit. It stops with a negative result at any excess.
func tokensLeft(text []byte, left int) int {
	tokens := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for previous := ""; left >= 0; left-- {
		token, err := tokens.ReadToken()
		if err != nil {
			break
		}
		if kind, length := tokens.StackIndex(tokens.StackDepth()); kind == '[' && length > maxJSONItems {
			return -1
		}
		current := token.String()
		if previous == "SecretString" && len(current) <= maxAWSValue { // awsSecret decodes it
			left = tokensLeft([]byte(current), left)
		}
		previous = current
	}
	return left
}

// checkYAMLSize counts the punctuation that can start a node. That includes some in strings, but the parser has no limit of its own.
func checkYAMLSize(text []byte) error {
	marks := 0
	for _, mark := range []string{",", ":", "?", "[", "{", "- ", "-\t", "-\n", "-\u0085", "-\u2028", "-\u2029"} {
		marks += bytes.Count(text, []byte(mark))
	}
	if marks > maxYAMLMarks {
		return errTooMany
	}
	return nil
}

// yamlBudget bounds the decoding of parsed documents, in bytes or steps. The decoder expands every alias, compares all pairs of
// a mapping's keys, and writes a message for each pair that is equal and each list item of the wrong type.
type yamlBudget int

// spend subtracts the cost of a node, and reports whether the budget covered it.
func (b *yamlBudget) spend(n *yaml.Node, depth int) bool {
	const perNode, perMessage = 48, 256
	*b -= yamlBudget(perNode + len(n.Value) + depth) // the depth stops an alias that contains itself
	seen := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			*b -= yamlBudget(i/2 + seen[child.Value]*(perMessage+len(child.Value)))
			seen[child.Value]++
		} else if n.Kind == yaml.SequenceNode {
			*b -= perMessage
		}
		if !b.spend(child, depth+1) {
			return false
		}
	}
	return *b >= 0 && (n.Alias == nil || b.spend(n.Alias, depth+1))
}

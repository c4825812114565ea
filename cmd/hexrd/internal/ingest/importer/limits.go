package importer

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"
)

// Two bytes of input can become 200 in a parser's tree, so a limit on the size is not enough.
const (
	maxJSONTokens = 1_000_000
	maxJSONItems  = 100_000 // in one list
	maxYAMLMarks  = 500_000
	maxYAMLWork   = 64 << 20 // beyond the input's size
)

// maxEncoded bounds the text of a value, which is decoded only if it may fit. A byte takes up to six as an escape.
const maxEncoded = 8 * maxValue

var (
	errTooMany  = errors.New("the input has too many names and values: import it in parts")
	errTooLarge = errors.New("the value is larger than 1 MiB")
)

// shortenHugeValues cuts each overlong run of base64 in place, so that no parser copies it. The rest is still too large to import.
func shortenHugeValues(text []byte) []byte {
	const kept = maxValue * 3 / 2
	short, run := text[:0], 0
	for _, c := range text {
		short = append(short, c)
		if run++; !isBase64(c) {
			run = 0
		} else if run == kept+4 { // whole groups keep it valid
			short, run = short[:len(short)-4], kept
		}
	}
	return short
}

func isBase64(c byte) bool {
	return 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '+' || c == '/'
}

// tokensOf reads text without copying it.
func tokensOf(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// checkJSONSize checks the tokens before the first syntax error.
func checkJSONSize(text []byte) error {
	return spendTokens(text, new(maxJSONTokens))
}

func spendTokens(text []byte, left *int) error {
	tokens := tokensOf(text)
	for previous := ""; *left >= 0; *left-- {
		start := int(tokens.InputOffset())
		token, err := tokens.ReadToken()
		if err != nil {
			return nil
		}
		end, current := int(tokens.InputOffset()), ""
		kind, length := tokens.StackIndex(tokens.StackDepth())
		switch isName := kind == '{' && length%2 == 1; {
		case kind == '[' && length > maxJSONItems:
			return errTooMany
		case isName && end-start > maxEncoded:
			return fmt.Errorf("line %d: %w", 1+bytes.Count(text[:end], []byte("\n")), errTooLarge)
		case isName, previous == "SecretString" && end-start <= maxEncoded:
			current = token.String()
		}
		if previous == "SecretString" && len(current) <= maxAWSValue { // awsSecret decodes it
			if err := spendTokens([]byte(current), left); err != nil {
				return err
			}
		}
		previous = current
	}
	return errTooMany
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

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// computedMessages stand in for messages that the source does not spell out beside their reason.
var computedMessages = map[string]string{
	"INVALID_ARGUMENT":   "says what is wrong with the request",
	"NO_ID_TOKEN":        "says why the client could not get an OIDC token",
	"NO_LEAD":            "says that a URL has a placeholder without its lead",
	"NO_QUORUM_LEFT":     "says why removing the member would cost the quorum",
	"UNKNOWN_ISSUER_KEY": "says why the cluster lacks the key that signed the ID token",
	"URL":                "says what is wrong with the request's URL",
}

const reasonsIntro = `# Reason codes

Every refusal has a reason code for programs, and a message for people. The tables show the usual messages, with … for the parts that vary.
Each code links to the section of the manual that says what to do.
The [API reference](api.md#errors) has the HTTP statuses, and says which calls you can retry.
`

func reasonsPage(t *testing.T) string {
	nodes, others := reasons{}, reasons{}
	productSource(t, func(file string, source []byte) {
		if !strings.HasSuffix(file, ".go") {
			return
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		found := nodes
		if top, _, _ := strings.Cut(file, "/"); top == "broker" || top == "client" || top == "cmd" {
			found = others
		}
		for node := range ast.Preorder(parsed) {
			found.add(refusalIn(node))
		}
	})
	links := remedyLinks(t)
	for reason := range links {
		if nodes[reason] == nil && others[reason] == nil {
			t.Errorf("remove %s from remedies: no refusal has that reason", reason)
		}
	}
	return reasonsIntro + nodes.table(t, "From nodes", links) +
		others.table(t, "From brokers, `hexrd run` and the Go client", links)
}

// refusalIn returns the reason and the message, if node creates a refusal.
func refusalIn(node ast.Node) (reason, message string) {
	switch node := node.(type) {
	case *ast.CallExpr:
		if n := len(node.Args); n >= 2 && slices.Contains([]string{"refusal.New", "New", "unavailable", "Unavailable", "wire.Unavailable"}, types.ExprString(node.Fun)) {
			return literalText(node.Args[n-2]), literalText(node.Args[n-1])
		}
	case *ast.CompositeLit:
		fields := map[string]ast.Expr{}
		for _, element := range node.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok {
				fields[types.ExprString(field.Key)] = field.Value
			}
		}
		return literalText(fields["Reason"]), literalText(fields["Message"])
	}
	return "", ""
}

var (
	reasonCode = regexp.MustCompile(`^[A-Z][A-Z\d_]+$`)
	formatVerb = regexp.MustCompile(`%[\[\]\d.]*[a-z]`)
)

// literalText evaluates a string expression, with … for whatever is not a literal.
func literalText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return strings.ReplaceAll(literalText(e.X)+literalText(e.Y), "……", "…")
	case *ast.CallExpr:
		if types.ExprString(e.Fun) == "fmt.Sprintf" {
			return formatVerb.ReplaceAllString(literalText(e.Args[0]), "…")
		}
	}
	return "…"
}

// reasons holds the messages of each reason code.
type reasons map[string][]string

func (r reasons) add(reason, message string) {
	if reasonCode.MatchString(reason) {
		r[reason] = append(r[reason], message)
	}
}

func (r reasons) table(t *testing.T, title string, links map[string]string) string {
	var table strings.Builder
	fmt.Fprintf(&table, "\n## %s\n\n| reason | messages |\n|---|---|\n", title)
	for _, reason := range slices.Sorted(maps.Keys(r)) {
		messages := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(r[reason]))), func(m string) bool { return m == "…" })
		if stated := computedMessages[reason]; stated != "" {
			messages = append(messages, "*"+stated+"*")
		}
		if len(messages) == 0 {
			t.Errorf("add %s to computedMessages", reason)
		}
		if links[reason] == "" {
			t.Errorf("add %s to remedies", reason)
		}
		cell := strings.ReplaceAll(strings.Join(messages, "<br>"), "|", `\|`)
		fmt.Fprintf(&table, "| [`%s`](%s) | %s |\n", reason, links[reason], cell)
	}
	return table.String()
}

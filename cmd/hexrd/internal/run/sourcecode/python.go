package sourcecode

import (
	"regexp"
	"slices"
	"strings"
)

// pythonModule is what `hexrd run` can tell about a Python file without running it.
type pythonModule struct {
	declarations []declaration
	constants    map[string]string // names assigned a string literal at the top level
}

// declaration is one call of hexr_agent.
type declaration struct {
	agent        string // TENANT/AGENT
	role         string
	computedRole bool // only the running program knows the role
}

var (
	// pythonToken matches a comment, a string, a line continuation, a line break with the next indentation, a dotted name, or
	// any other character.
	pythonToken = regexp.MustCompile(`(?s)#[^\n]*|"""(?:\\.|.)*?"""|'''(?:\\.|.)*?'''|"(?:\\.|[^"\n])*"|'(?:\\.|[^'\n])*'|\\\n|\n[ \t]*|[\w.]+|\S`)
	// quotedName matches a string literal that can be a segment of a SPIFFE ID.
	quotedName = regexp.MustCompile(`^["'][\w.-]+["']$`)
	// nesting is how a token changes the depth of brackets.
	nesting = map[string]int{"(": 1, "[": 1, "{": 1, ")": -1, "]": -1, "}": -1}
)

func parsePython(source string) pythonModule {
	m := pythonModule{constants: map[string]string{}}
	var statement []string
	depth, topLevel := 0, true
	for _, token := range pythonToken.FindAllString(source+"\n", -1) {
		switch {
		case token[0] == '\n' && depth <= 0:
			m.read(statement, topLevel)
			statement, topLevel = nil, token == "\n"
		case !strings.ContainsAny(token[:1], "\n#\\"):
			statement = append(statement, token)
			depth += nesting[token]
		}
	}
	return m
}

// read takes the constants and declarations from the tokens of one statement.
func (m *pythonModule) read(s []string, topLevel bool) {
	switch n := len(s); {
	case n < 2:
	case topLevel && s[n-2] == "=" && (n == 3 || s[1] == ":"):
		m.constants[s[0]] = m.value(s[n-1:])
	default:
		i := slices.IndexFunc(s, func(name string) bool { return name == "hexr_agent" || name == "hexr.hexr_agent" })
		if i >= 0 && i+1 < n && s[i+1] == "(" {
			m.declare(splitItems(s[i+2:]))
		}
	}
}

// declare records a call of hexr_agent, if its name and tenant are known.
func (m *pythonModule) declare(arguments [][]string) {
	parameters, given := []string{"name", "tenant", "role"}, map[string][]string{}
	for i, argument := range arguments {
		if len(argument) > 2 && argument[1] == "=" {
			given[argument[0]] = argument[2:]
		} else if i < len(parameters) {
			given[parameters[i]] = argument
		}
	}
	name, tenant, role := m.value(given["name"]), m.value(given["tenant"]), m.value(given["role"])
	if name != "" && tenant != "" {
		computed := role == "" && given["role"] != nil && given["role"][0] != "None"
		m.declarations = append(m.declarations, declaration{agent: tenant + "/" + name, role: role, computedRole: computed})
	}
}

// value evaluates a string literal or a constant. It returns "" for any other expression.
func (m *pythonModule) value(expression []string) string {
	switch {
	case len(expression) != 1:
		return ""
	case quotedName.MatchString(expression[0]):
		return strings.Trim(expression[0], `"'`)
	}
	return m.constants[expression[0]]
}

// splitItems splits a comma-separated list, up to the bracket that closes it. No item is empty.
func splitItems(tokens []string) [][]string {
	items, depth := [][]string{nil}, 0
	for _, token := range tokens {
		if depth += nesting[token]; depth < 0 {
			break
		}
		if token == "," && depth == 0 {
			items = append(items, nil)
		} else {
			items[len(items)-1] = append(items[len(items)-1], token)
		}
	}
	return slices.DeleteFunc(items, func(item []string) bool { return len(item) == 0 })
}

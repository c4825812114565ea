package program

import (
	"os"
	"regexp"
	"strings"
)

var (
	commentLine = regexp.MustCompile(`(?m)^[ \t]*#.*$`)
	declaration = regexp.MustCompile(`(?m)^[ \t]*@(?:hexr\.)?hexr_agent\(([^)]*)\)`)
	declared    = regexp.MustCompile(`\b(name|tenant|role)\s*=\s*["']([^"']+)["']`)
	positional  = regexp.MustCompile(`^\s*["']([^"']+)["']\s*,?`)
)

// DeclaredAgent is the agent that @hexr_agent declares in a Python program, as TENANT/AGENT[/ROLE]; or empty.
func DeclaredAgent(command []string) string {
	var arguments [][]byte
	for _, arg := range command {
		// agent.py, or the module of `python -m agent` or `uvicorn agent:app`
		module, _, _ := strings.Cut(strings.ReplaceAll(arg, ".", "/"), ":")
		for _, file := range []string{arg, module + ".py", module + "/__main__.py"} {
			if !strings.HasSuffix(file, ".py") || arguments != nil {
				continue
			}
			program, _ := os.ReadFile(file) // the program's own error says more
			arguments = declaration.FindSubmatch(program)
		}
	}
	if arguments == nil {
		return ""
	}
	say, rest := map[string]string{}, commentLine.ReplaceAll(arguments[1], nil)
	for _, parameter := range []string{"name", "tenant", "role"} {
		if a := positional.FindSubmatch(rest); a != nil {
			say[parameter], rest = string(a[1]), rest[len(a[0]):]
		}
	}
	for _, a := range declared.FindAllSubmatch(rest, -1) {
		say[string(a[1])] = string(a[2])
	}
	if say["name"] == "" || say["tenant"] == "" {
		return ""
	}
	return strings.TrimSuffix(say["tenant"]+"/"+say["name"]+"/"+say["role"], "/")
}

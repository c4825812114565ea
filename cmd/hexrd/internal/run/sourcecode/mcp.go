package sourcecode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/presets"
)

var (
	commentLine = regexp.MustCompile(`(?m)^\s*(?:#|//).*`)
	// envLiteral matches env={...}, "env": {...}, serverEnv = {...} and env=dict(...), with one level of nested brackets.
	envLiteral = regexp.MustCompile(`(?i)env["']?\s*[=:]\s*(?:\{((?:[^{}]|\{[^{}]*\})*)\}|dict\(((?:[^()]|\([^()]*\))*)\))`)
	// keepsProxy matches an entry that passes on the whole environment, or the proxy.
	keepsProxy = regexp.MustCompile(`(?i)(?:environ|process\.env)(?:\.copy|\.items|[^.\[\w]|$)|https_proxy`)
	variable   = regexp.MustCompile(`\b[A-Z][A-Z0-9_]+\b`)
)

// MCPServers returns advice for each MCP server that a command would start with a placeholder, but without the variables that
// lead to the broker. MCP's SDKs pass on little more than PATH and HOME. vars are the variables that hexrd gives the command,
// proxy is the mode to recommend, and hasIdentity says whether the command can use `hexrd run` itself.
func MCPServers(command []string, vars map[string]string, proxy dev.ProxyMode, hasIdentity bool) (advice []string) {
	hidden := hiddenPaths(vars)
	if len(hidden) == 0 {
		return nil
	}
	for _, env := range scrubbedEnvironments(sourceOf(command)) {
		if names, flags := strandedKeys(env, hidden, vars); len(names) > 0 {
			advice = append(advice, mcpAdvice(names, flags, proxy, hasIdentity))
		}
	}
	slices.Sort(advice)
	return slices.Compact(advice)
}

// hiddenPaths returns the secret of each variable that holds a placeholder.
func hiddenPaths(vars map[string]string) map[string]string {
	paths := map[string]string{}
	for name, value := range vars {
		if _, path, _ := strings.Cut(value, hexrv1.PlaceholderMark); targets.IsPlaceholder(value) {
			paths[name] = strings.ReplaceAll(path, "~", "/")
		}
	}
	return paths
}

// scrubbedEnvironments returns the contents of the environments that an MCP client builds from scratch.
func scrubbedEnvironments(source string) (envs []string) {
	if lower := strings.ToLower(source); !strings.Contains(lower, "mcp") && !strings.Contains(lower, "modelcontextprotocol") {
		return nil
	}
	for _, match := range envLiteral.FindAllStringSubmatch(commentLine.ReplaceAllString(source, ""), -1) {
		if env := match[1] + match[2]; !keepsProxy.MatchString(env) {
			envs = append(envs, env)
		}
	}
	return envs
}

// strandedKeys returns the variables of an environment that get a placeholder without its base URL, and the --env flags that
// `hexrd run --only` needs to find their secrets.
func strandedKeys(env string, hidden, vars map[string]string) (names []string, flags string) {
	leadsToFront := func(base string) bool { return strings.Contains(env, base) && strings.HasPrefix(vars[base], "http://") }
	for entry := range strings.SplitSeq(env, ",") {
		mentioned := variable.FindAllString(entry, -1)
		if len(mentioned) == 0 {
			continue
		}
		name := mentioned[0]
		service, _ := presets.Of(name)
		origins := slices.Concat(mentioned[1:], []string{name}, service.Keys) // the value may come through a local variable
		i := slices.IndexFunc(origins, func(origin string) bool { return hidden[origin] != "" })
		if i < 0 || slices.ContainsFunc(service.Base.Variables, leadsToFront) {
			continue
		}
		names = append(names, name)
		if path := hidden[origins[i]]; path != name {
			flags += " --env " + name + "=" + path
		}
	}
	return names, flags
}

func mcpAdvice(names []string, flags string, proxy dev.ProxyMode, hasIdentity bool) string {
	const whole = "the whole environment (os.environ or process.env)"
	remedy := "Use " + proxy.Flag() + ", and pass it " + whole
	if hasIdentity {
		remedy = fmt.Sprintf("Start it as `hexrd run %s --only %s%s -- SERVER`, and pass that command %s", proxy.Flag(), strings.Join(names, ","), flags, whole)
	}
	return fmt.Sprintf("an MCP server gets a placeholder in %s without the variables that lead to the broker, so its requests will fail. %s",
		strings.Join(names, ", "), remedy)
}

package program

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/sourcecode"
)

// bypass is a library call that does not reach the broker, and so fails with a placeholder.
type bypass struct {
	key       string // the variable with the placeholder
	call      string // a regular expression that finds the call in source code
	unless    string // text in the source that shows the remedy
	evenProxy bool   // --proxy is not enough
	advice    string
}

// bypasses are also listed in docs/broker.md.
var bypasses = []bypass{
	{key: "ANTHROPIC_API_KEY", call: `\.batches\.results\(`,
		advice: "Anthropic's batch results reach the broker only with --proxy"},
	{key: "OPENAI_API_KEY", call: `from agents import [\s\S]*Runner|agents\.Runner|["']@openai/agents`, unless: "tracing_disabled",
		advice: "the traces of the OpenAI Agents SDK reach the broker only with --proxy"},
	{key: "GEMINI_API_KEY", call: `\.aio\.live\.`,
		advice: "Gemini Live reaches the broker only with --proxy"},
	{key: "GEMINI_API_KEY", call: `["']@ai-sdk/google["']`,
		advice: "@ai-sdk/google reaches the broker only with --proxy"},
	{key: "GROQ_API_KEY", call: `["']@ai-sdk/groq["']`,
		advice: "@ai-sdk/groq reaches the broker only with --proxy"},
	{key: "GEMINI_API_KEY", call: `["']@google/genai[\s\S]*\.files\.upload\(`, unless: "GOOGLE_GEMINI_BASE_URL", evenProxy: true,
		advice: "uploads with @google/genai need --proxy, and `delete process.env.GOOGLE_GEMINI_BASE_URL` before the client is created"},
	{key: "STRIPE_API_KEY", call: `(?m)^\s*(from stripe\b|import (\w+, *)*stripe\s*(,|$))`, unless: "ca_bundle_path", evenProxy: true,
		advice: "Stripe's Python library needs --proxy, and `stripe.ca_bundle_path = os.environ[\"SSL_CERT_FILE\"]` to trust it"},
}

// WarnOfBypasses tells the user about calls of a command that would miss the broker. It only reads the files that the command names.
func (cfg *Config) WarnOfBypasses(ctx context.Context, a *Access, command []string) {
	hidden := map[string]bool{}
	for name, value := range a.vars {
		if strings.HasPrefix(value, hexrv1.PlaceholderMark) {
			hidden[name] = true
		}
	}
	if len(hidden) == 0 {
		return
	}
	source := sourcecode.Of(command)
	for _, b := range bypasses {
		remedied := cfg.Proxy && !b.evenProxy || b.unless != "" && strings.Contains(source, b.unless)
		if hidden[b.key] && !remedied && regexp.MustCompile(b.call).MatchString(source) {
			cfg.say("%s", b.advice)
		}
	}
	if cfg.Proxy && !strings.Contains(source, "ProxyAgent") {
		if version := nodeVersion(ctx, command[0]); fetchIgnoresProxy(version) {
			cfg.say("fetch in Node %s ignores --proxy. Use Node 22.21, 24 or later, or call undici's setGlobalDispatcher(new EnvHttpProxyAgent())", version)
		}
	}
}

// nodeVersion returns the version of the Node that a program runs on, such as v20.19.0, or "" if it is unknown.
func nodeVersion(ctx context.Context, program string) string {
	switch filepath.Base(program) {
	case "node":
	case "npm", "npx", "pnpm", "yarn", "tsx", "ts-node":
		program = "node"
	default:
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "--version")
	cmd.WaitDelay = time.Second
	version, _ := cmd.Output()
	return regexp.MustCompile(`^v[0-9.]+`).FindString(string(version))
}

// fetchIgnoresProxy reports whether a version of Node lacks NODE_USE_ENV_PROXY.
func fetchIgnoresProxy(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "v%d.%d", &major, &minor)
	return err == nil && major < 24 && (major != 22 || minor < 21)
}

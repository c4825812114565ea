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
	"github.com/hexrdev/hexrd/internal/presets"
)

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
	for _, service := range presets.All {
		for _, b := range service.Bypasses {
			remedied := cfg.Proxy && !b.EvenProxy || b.Unless != "" && strings.Contains(source, b.Unless)
			if hidden[service.Keys[0]] && !remedied && regexp.MustCompile(b.Call).MatchString(source) {
				cfg.say("%s", b.Advice)
			}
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

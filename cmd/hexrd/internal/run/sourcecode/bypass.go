package sourcecode

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

const orSandbox = ". With the dev cluster on Linux, --sandbox also fixes this"

// Bypasses returns advice for each call of a command that would miss the broker. hidden are the command's brokered secrets.
func Bypasses(ctx context.Context, command []string, hidden []*hexrv1.SecretInfo, proxy bool) (advice []string) {
	hidden = slices.DeleteFunc(slices.Clone(hidden), func(s *hexrv1.SecretInfo) bool { return targets.Database(s.GetBinding()) != nil })
	if len(hidden) == 0 {
		return nil
	}
	source := sourceOf(command)
	for _, b := range bypassesIn(source, hidden, proxy) {
		if b.Sandbox {
			b.Advice += orSandbox
		}
		advice = append(advice, b.Advice)
	}
	if proxy && !strings.Contains(source, "ProxyAgent") {
		if version := nodeVersion(ctx, command[0]); fetchIgnoresProxy(version) {
			advice = append(advice, "fetch in Node "+version+" ignores --proxy. Use Node 22.21, 24 or later, or call undici's setGlobalDispatcher(new EnvHttpProxyAgent())"+orSandbox)
		}
	}
	if proxy && !strings.Contains(source, "setGlobalDispatcher(") && loadsUndici8(source) {
		advice = append(advice, "the program loads undici 8, which can make fetch ignore --proxy. Call undici's setGlobalDispatcher(new EnvHttpProxyAgent())"+orSandbox)
	}
	if proxy && !strings.Contains(source, "HttpsProxyAgent") && regexp.MustCompile(`https\.(request|get)\(|node:https`).MatchString(source) {
		if version := nodeVersion(ctx, command[0]); httpsIgnoresProxy(version) {
			advice = append(advice, "the https module of Node "+version+" ignores --proxy. Use Node 22.21, 24.5 or later"+orSandbox)
		}
	}
	return append(advice, Text(source).ownCalls(hidden, proxy)...)
}

// SandboxedBypasses is Bypasses for a command in a sandbox. It must not ask Node for its version, which would run the command outside.
func SandboxedBypasses(command []string, hidden []*hexrv1.SecretInfo) (advice []string) {
	source := sourceOf(command)
	advice = slices.DeleteFunc(Text(source).ownCalls(hidden, true), func(line string) bool { return strings.HasSuffix(line, orSandbox) })
	for _, b := range bypassesIn(source, hidden, true) {
		if !b.Sandbox {
			advice = append(advice, b.Advice)
		}
	}
	return advice
}

func bypassesIn(source string, hidden []*hexrv1.SecretInfo, proxy bool) (found []presets.Bypass) {
	for _, service := range presets.All {
		for _, b := range service.Bypasses {
			remedied := proxy && !b.EvenProxy || b.Unless != "" && strings.Contains(source, b.Unless)
			affected := slices.ContainsFunc(hidden, func(s *hexrv1.SecretInfo) bool { return service.Affects(b, s.GetBinding()) })
			if affected && !remedied && regexp.MustCompile(b.Call).MatchString(source) {
				found = append(found, b)
			}
		}
	}
	return found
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

// httpsIgnoresProxy reports whether NODE_USE_ENV_PROXY does not reach a version's https module.
func httpsIgnoresProxy(version string) bool {
	return fetchIgnoresProxy(version) || regexp.MustCompile(`^v24\.[0-4]\.`).MatchString(version)
}

// fetchIgnoresProxy reports whether a version of Node lacks NODE_USE_ENV_PROXY.
func fetchIgnoresProxy(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "v%d.%d", &major, &minor)
	return err == nil && major < 24 && (major != 22 || minor < 21)
}

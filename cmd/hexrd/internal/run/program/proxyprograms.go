package program

import (
	"debug/buildinfo"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/presets"
)

// launchers are the words that may come before a program's name, as in `pnpm dlx NAME`.
var launchers = []string{"env", "node", "npx", "bunx", "npm", "pnpm", "yarn", "exec", "dlx"}

// Name returns the program or package that a command starts, without its directory, scope or version.
func Name(command []string) string {
	if len(command) > 2 && slices.Contains([]string{"uv", "poetry"}, filepath.Base(command[0])) && command[1] == "run" {
		command = command[2:]
	}
	for _, arg := range command {
		name, _, _ := strings.Cut(filepath.Base(arg), "@")
		if !slices.Contains(launchers, name) && !strings.HasPrefix(arg, "-") && !strings.Contains(arg, "=") {
			return name
		}
	}
	return ""
}

// ignoreProxy are the programs whose standard HTTP clients ignore HTTPS_PROXY, or the variables that name the proxy's CA.
var ignoreProxy = []string{"java", "mvn", "mvnw", "gradle", "gradlew", "wrangler", "ruby", "bundle", "rails", "rake", "php"}

// CannotUseProxy reports whether a command clearly starts a program that reaches the broker only through base URLs.
func CannotUseProxy(command []string) bool {
	if slices.Contains(ignoreProxy, Name(command)) {
		return true
	}
	if runtime.GOOS != "darwin" || len(command) == 0 {
		return false
	}
	path, _ := exec.LookPath(command[0]) // Go asks macOS to verify certificates, and the go command is such a program too
	_, err := buildinfo.ReadFile(path)
	return err == nil
}

// AskForMode is the refusal for a program that CannotUseProxy.
func AskForMode(command []string, remedy string) error {
	return exit.Usagef("%s cannot use hexrd's HTTPS proxy, so choose a mode. %s. See docs/run.md#proxy-modes", hexrv1.Printable(Name(command)), remedy)
}

// preferProxy turns on the proxy for a program that cannot use the base URL of its brokered key. It returns the variables that the
// program refuses.
func (f *front) preferProxy() (refused []string) {
	name := Name(f.opts.Command)
	service, found := presets.Find(func(s presets.Service) bool {
		return slices.Contains(s.Base.RefusedBy, name) || slices.Contains(s.Base.IgnoredBy, name)
	})
	if !found || !slices.ContainsFunc(f.roles.brokered(), func(s *hexrv1.SecretInfo) bool { return s.GetBinding().GetService() == service.Name }) {
		return nil
	}
	if !f.opts.Proxy.Proxies() && (f.opts.ProxyChosen || f.dropsProxy()) {
		f.Say("with its default settings, %s reaches the broker only with --proxy", name)
		return nil
	}
	if !f.opts.Proxy.Proxies() {
		f.Say("using --proxy, which %s needs to reach the broker", name)
		f.opts.Proxy = devproject.ProxyOn
	}
	if slices.Contains(service.Base.RefusedBy, name) {
		return service.Base.Variables
	}
	return nil
}

// withholdBaseURLs removes those of the variables that lead to the front.
func (f *front) withholdBaseURLs(names []string) {
	for _, name := range names {
		if strings.HasPrefix(f.Vars[name], "http://"+f.address+"/") {
			f.Env = f.without(name)
		}
	}
}

package install

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/egress"
)

const proxyFlag = "--upstream-proxy"

// urlPassword matches USER:PASSWORD@.
var urlPassword = regexp.MustCompile(`(^|=|://)[^/:]*:[^/]*@`)

// splitLogin takes a proxy with a login out of a command, since every user can read a unit's command. It returns that proxy as the
// text of an EnvironmentFile. No service uses a password in any other URL, so it refuses those.
func splitLogin(command []string) (public []string, env string, _ error) {
	for i := 0; i < len(command); i++ {
		first := i
		flag, value, joined := strings.Cut(command[i], "=")
		if flag == proxyFlag && !joined && i+1 < len(command) {
			i++
			value = command[i]
		}
		if flag == proxyFlag && strings.Contains(value, "@") {
			env = egress.URLEnv + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + "\"\n"
		} else {
			public = append(public, command[first:i+1]...)
		}
	}
	if slices.ContainsFunc(public, urlPassword.MatchString) {
		return nil, "", fmt.Errorf("a URL in the command has a password, which every user could read: put credentials into the directory's file %s", envFile)
	}
	return public, env, nil
}

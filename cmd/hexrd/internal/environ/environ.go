// Package environ describes the environment variables of the programs that hexrd starts.
package environ

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// BrokerEnv names the broker's socket, or its tls://HOST:PORT.
const BrokerEnv = "HEXR_BROKER"

// IsOwn reports whether a variable tells hexrd's clients where their cluster and identity are.
func IsOwn(name string) bool {
	return slices.Contains([]string{
		client.AddrEnv, client.SocketEnv, client.TrustDomainEnv, BrokerEnv, "HEXR_VAULT_URL", "HEXR_TENANT", "HEXR_AGENT_NAME", "HEXR_CONTEXT",
		"HEXR_CA_FILE", "HEXR_CERT_FILE", "HEXR_KEY_FILE", "HEXR_OIDC_TOKEN_FILE", "HEXR_OIDC_AUDIENCE", "HEXR_DEV_DIR",
		"HEXR_PROJECT_AGENTS", "HEXR_ROLES", "HEXR_RUN_PROJECT", "HEXR_SANDBOX", "HEXR_SHELL_PROXY", "HEXR_VARIABLES",
	}, name)
}

// IsName reports whether a secret's path is also a variable's name.
var IsName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`).MatchString

// CanHold reports whether Linux accepts a variable with this value.
func CanHold(name, value string) bool {
	return !strings.ContainsRune(value, 0) && len(name)+len(value) < 128<<10-2
}

// fromHome matches ~, ~/data/x and file:~/key. Its groups are the scheme, and the path up to its second element.
var fromHome = regexp.MustCompile(`^(file:(?://)?|unix:(?://)?)?(~$|~/[^/]*)`)

// ExpandHome replaces a leading ~ with the home directory.
func ExpandHome(value string) (string, error) {
	found := fromHome.FindStringSubmatch(value)
	if found == nil {
		return value, nil
	}
	scheme, literal := found[1], found[2]
	if _, err := os.Stat(literal); err == nil { // earlier releases made a directory named ~, and the node's data is in it
		return value, nil
	}
	home, err := os.UserHomeDir()
	return scheme + home + value[len(scheme+"~"):], err
}

// List is an environment as NAME=VALUE entries. Its methods never change it.
type List []string

// Shell returns what a child may inherit from this process. It must not act as the person who started it, so it gets no context.
func Shell() List { return List(os.Environ()).Without(dev.ContextEnv) }

// Lookup is like os.LookupEnv.
func (l List) Lookup(name string) (value string, set bool) {
	for _, entry := range l {
		if n, value, _ := strings.Cut(entry, "="); n == name {
			return value, true
		}
	}
	return "", false
}

// Get is like os.Getenv.
func (l List) Get(name string) string {
	value, _ := l.Lookup(name)
	return value
}

// Filter returns the variables whose names keep accepts.
func (l List) Filter(keep func(name string) bool) List {
	return slices.DeleteFunc(slices.Clone(l), func(entry string) bool { return !keep(strings.SplitN(entry, "=", 2)[0]) })
}

// Without removes variables.
func (l List) Without(names ...string) List {
	return l.Filter(func(name string) bool { return !slices.Contains(names, name) })
}

// With adds or replaces variables.
func (l List) With(vars map[string]string) List {
	l = l.Without(slices.Collect(maps.Keys(vars))...)
	for name, value := range vars {
		l = append(l, name+"="+value)
	}
	return l
}

package caller

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
)

const vaultURLEnv = "HEXR_VAULT_URL"

// overrides returns the variables that give a child the configuration all, which is flags completed from the environment.
func overrides(flags, all client.Config) map[string]string {
	vars := map[string]string{}
	if len(flags.Addrs) > 0 {
		vars[client.AddrEnv] = strings.Join(flags.Addrs, ",")
		// Any other URL may be a load balancer of the same cluster.
		if slices.Contains(client.SplitAddrs(os.Getenv(client.AddrEnv)), strings.TrimPrefix(os.Getenv(vaultURLEnv), "https://")) {
			vars[vaultURLEnv] = "https://" + flags.Addrs[0]
		}
	}
	if hasIdentity(flags) { // the shell's identities are somebody else's
		maps.Copy(vars, map[string]string{client.SocketEnv: all.Socket, client.CertFileEnv: "", client.KeyFileEnv: "", client.TokenFileEnv: ""})
	}
	for name, file := range map[string]string{client.CertFileEnv: all.CertFile, client.KeyFileEnv: all.KeyFile, client.CAFileEnv: all.BundleFile} {
		if file != "" {
			vars[name] = Absolute(file) // a child may change its directory
		}
	}
	return vars
}

// Absolute is filepath.Abs without an error.
func Absolute(file string) string {
	abs, _ := filepath.Abs(file) // without a working directory, the attempt to read the file says more
	return cmp.Or(abs, file)
}

// Inherited reports whether the caller has the identity that this process's environment names.
func (c Caller) Inherited() bool {
	shell := client.Config{}.WithEnvironment()
	return c.client.IDToken == nil && c.client.Socket == shell.Socket &&
		Absolute(c.client.CertFile) == Absolute(shell.CertFile) && c.client.TokenFile == shell.TokenFile
}

// Environment changes shell so that a child calls the cluster as c does.
func (c Caller) Environment(shell environ.List) environ.List {
	return shell.With(c.vars).Filter(func(name string) bool {
		value, changed := c.vars[name]
		return value != "" || !changed
	})
}

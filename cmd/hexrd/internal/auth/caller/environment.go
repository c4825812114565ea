package caller

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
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
	if cmp.Or(flags.Socket, flags.CertFile, flags.KeyFile, flags.TokenFile) != "" { // the shell's identities are somebody else's
		maps.Copy(vars, map[string]string{client.SocketEnv: all.Socket, client.CertFileEnv: "", client.KeyFileEnv: "", client.TokenFileEnv: ""})
	}
	for name, file := range map[string]string{client.CertFileEnv: all.CertFile, client.KeyFileEnv: all.KeyFile, client.CAFileEnv: all.BundleFile} {
		if file != "" {
			vars[name] = absolute(file) // a child may change its directory
		}
	}
	return vars
}

func absolute(file string) string {
	abs, _ := filepath.Abs(file) // without a working directory, the attempt to read the file says more
	return cmp.Or(abs, file)
}

// Inherited reports whether the caller has the identity that this process's environment names.
func (c Caller) Inherited() bool {
	shell := client.Config{}.WithEnvironment()
	return c.client.Socket == shell.Socket && absolute(c.client.CertFile) == absolute(shell.CertFile) && c.client.TokenFile == shell.TokenFile
}

// Environment returns the whole environment of a child that calls the cluster as c does. The variables of set win.
func (c Caller) Environment(set map[string]string) []string { return c.environment(set, nil) }

func (c Caller) environment(set map[string]string, unset []string) (env []string) {
	vars := maps.Clone(c.vars)
	maps.DeleteFunc(vars, func(name, value string) bool { return value == "" || slices.Contains(unset, name) })
	maps.Copy(vars, set)
	for name, value := range vars {
		env = append(env, name+"="+value)
	}
	return launch.Environment(env, slices.AppendSeq(slices.Clip(unset), maps.Keys(c.vars)))
}

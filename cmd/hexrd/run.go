package main

import (
	"errors"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run"
	"github.com/hexrdev/hexrd/internal/dev"
)

func newRunCommand() *cobra.Command {
	var o run.Options
	var proxy dev.ProxyMode
	var sandboxed, rewrite bool
	var others string
	cmd := &cobra.Command{
		Use:   "run [flags] -- CMD [ARG...]",
		Short: "Run a program with the agent's secrets",
		Long: `Run a program as this agent, with its secrets in environment variables.

If neither HEXR_ADDR nor SPIFFE_ENDPOINT_SOCKET is set, hexrd run uses the dev cluster, and
starts it if necessary. There, the program gets every secret whose path is a valid variable
name, and --import first copies a .env file into the cluster. With any other cluster, the
program gets only the plain secrets named by --env-names, --env or --file.

--rewrite lets the imported file stay in the project. hexrd saves the original elsewhere, replaces
the hidden keys with placeholders, and leaves plain settings for the program to load. With
--proxy=only, the program loads the file's readable secrets too.

--env-names sets each variable that a file such as .env.example names, and ignores the file's
values. It fails with a list of those that are neither stored nor already set.

--identity takes a directory from "hexrd cert issue", or a file with an OIDC token. Repeat it
for a program with several roles.

An import remembers the directory's agent, --proxy and sandbox. There and below, later
runs use them, and commands such as "hexrd list" and "hexrd put" need no configuration.
A directory without a project also remembers the agent that a program declares with
@hexr_agent. For a launcher such as pytest, record the roles with "hexrd project roles".

For a brokered secret ("hexrd put --broker"), the program gets a placeholder. The broker injects
the value into each request, so the program never has the key. With --proxy=only, hexrd is the
program's HTTPS proxy, and changes no base URL. Without the flag, it points base URLs such as
OPENAI_BASE_URL at the broker. Plain --proxy does both, for clients that ignore a proxy, such
as Java's. The proxy and the dev cluster's broker follow your shell's HTTPS_PROXY and NO_PROXY.

--env sets an additional variable to a placeholder, or to the value of a plain secret. Root and
all processes of the same user can read an environment, and CMD's children inherit it. --file
writes a secret to an in-memory file instead. The file is updated when the secret changes, and
removed when CMD exits.

--cloud lets the program call AWS, Google Cloud, Azure or Anthropic without a key, using
the cloud role at that path ("hexrd cloud put").

--only limits the program to the secrets that it and the other flags name. The program
gets no Workload API and none of the shell's tokens for hexrd, such as VAULT_TOKEN or ID_TOKEN.
Requests with other placeholders are refused.

--sandbox keeps the keys from a program that can run commands. It can write only its project,
a private home and /tmp, and reach only its keys' hosts. --read, --write, --reach and --publish
allow more, and imply --sandbox. It needs Linux, bubblewrap and the dev cluster.

hexrd run overrides variables that are already set.

As with env(1), CMD replaces hexrd run and keeps its process ID, so signals and the exit status
are CMD's own. The exit code is 127 if CMD is not found, and 126 if it cannot be executed.
With a sandbox, hexrd stays and forwards signals, and exits with 128+N if signal N kills CMD.`,
		Example: `  hexrd run --import .env --proxy=only -- python agent.py
  hexrd run -- python agent.py
  hexrd run --sandbox --write .git -- claude
  hexrd run --env DATABASE_URL=db/url -- python agent.py
  hexrd run --identity researcher --identity writer --env-names .env.example -- python crew.py`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("specify the program to run after --; to only import, end with `-- true`")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if others != "allow" && others != "deny" {
				return run.ErrOthers
			}
			if proxy == dev.ProxyOn && args[0] == string(dev.ProxyOnly) { // an import would remember plain --proxy
				if _, err := exec.LookPath(args[0]); err != nil {
					return exit.Usagef("write --proxy=only with an equals sign")
				}
			}
			if o.Rewrite = given(cmd, "rewrite", rewrite); o.Rewrite != nil && len(o.Imports) == 0 {
				return exit.Usagef("--rewrite requires --import")
			}
			if o.Caller, err = callerConfig(cmd); err != nil {
				return err
			}
			o.Command, o.DenyOthers = args, others == "deny"
			o.Proxy, o.Sandboxed = given(cmd, "proxy", proxy), given(cmd, "sandbox", sandboxed)
			return exit.With(run.Program(cmd.Context(), o))
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the program's name are the program's, even without --
	f.StringArrayVar(&o.Env, "env", nil, "set a variable from a secret: NAME=PATH; can be repeated")
	f.StringArrayVar(&o.Templates, "env-names", nil, "set the variables that this file names, such as .env.example; can be repeated")
	f.StringArrayVar(&o.Identities, "identity", nil, "certificate directory or OIDC token file to run with; repeat it for each role")
	f.StringArrayVar(&o.Files, "file", nil, "write a secret to a file on a tmpfs: FILE=PATH; can be repeated")
	f.StringArrayVar(&o.Clouds, "cloud", nil, "path of a cloud role; can be repeated")
	f.StringVar(&o.Broker, "broker", "", "the broker's unix socket (default: "+environ.BrokerEnv+", or the dev cluster's)")
	f.StringVar(&o.BrokerID, "broker-id", "", "the broker's SPIFFE ID, if an identity rule maps it to a broker")
	f.StringVar(&o.As, "as", "", "dev cluster identity to run as: TENANT/AGENT[/PROCESS], comma-separated for several (default: from @hexr_agent, the project's, or dev/DIRECTORY)")
	f.StringArrayVar(&o.Imports, "import", nil, "import this .env file into the dev cluster first; can be repeated, and later files win")
	f.BoolVar(&rewrite, "rewrite", false, "with --import: replace the file's hidden keys with placeholders (default: as the file was imported)")
	f.StringSliceVar(&o.AllowedHosts, "allow-host", nil, "with --import: let the file bind keys to this host, such as a gateway; can be repeated")
	f.StringSliceVar(&o.Only, "only", nil, "give the program only these secrets, and no SPIFFE identity; comma-separated or repeated")
	addProxyFlag(cmd, &proxy, "act as the program's HTTPS proxy; with --proxy=only, set no base URLs (default: as the project was imported)")
	f.StringVar(&others, "others", "allow", "with --proxy: allow or deny requests that contain no placeholder")
	addGuessableFlag(cmd, &o.Guessable)
	f.BoolVar(&sandboxed, "sandbox", false, "confine the program to its project and its keys' hosts (default: as the project was imported)")
	addSandboxFlags(cmd, &o.Sandbox)
	cmd.MarkFlagsMutuallyExclusive("as", "identity")
	return cmd
}

func addProxyFlag(cmd *cobra.Command, mode *dev.ProxyMode, usage string) {
	cmd.Flags().VarPF(mode, "proxy", "", usage).NoOptDefVal = dev.ProxyOn.String()
}

func addGuessableFlag(cmd *cobra.Command, paths *[]string) {
	cmd.Flags().StringSliceVar(paths, "allow-guessable", nil, "let the proxy accept this secret's placeholder in URLs without its lead; can be repeated")
}

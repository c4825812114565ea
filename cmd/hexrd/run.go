package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
)

var errOthers = exit.Usagef("--others: use allow or deny, with --proxy")

func newRunCommand() *cobra.Command {
	var wanted program.Config
	var confined caller.SandboxFlags
	var sandboxed bool
	var as, others string
	var allowedHosts, identities, templates []string
	cmd := &cobra.Command{
		Use:   "run [flags] -- CMD [ARG...]",
		Short: "Run a program with the agent's secrets",
		Long: `Run a program as this agent, with its secrets in environment variables.

If neither HEXR_ADDR nor SPIFFE_ENDPOINT_SOCKET is set, hexrd run uses the dev cluster, and
starts it if necessary. There, the program gets every secret whose path is a valid variable
name, and --import first copies a .env file into the cluster. With any other cluster, the
program gets only the plain secrets named by --env-names, --env or --file.

--env-names sets each variable that a file such as .env.example names, and ignores the file's
values. It fails with a list of those that are neither stored nor already set.

--identity takes a directory from "hexrd cert issue", or a file with an OIDC token. Repeat it
for a program with several roles.

An import remembers the directory's agent, --proxy and sandbox. There and below, later
runs use them, and commands such as "hexrd list" and "hexrd put" need no configuration.
A directory without a project also remembers the agent that a program declares with
@hexr_agent. For a launcher such as pytest, record the roles with "hexrd project roles".

For a brokered secret ("hexrd put --broker"), the program gets a placeholder, and the service's
base URL points to the broker. The broker injects the value into each request, so the program
never has the key. Use --proxy for programs that do not read a base URL. Both --proxy and the
dev cluster's broker follow your shell's HTTPS_PROXY and NO_PROXY.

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
		Example: `  hexrd run --import .env -- python agent.py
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
		RunE: func(cmd *cobra.Command, args []string) error {
			if others != "allow" && others != "deny" {
				return errOthers
			}
			wanted.DenyOthers = others == "deny"
			confined.On, confined.Imported = given(cmd, "sandbox", sandboxed), wanted.Imported
			cfg, err := callerConfig(cmd)
			if err != nil {
				return err
			}
			cfg, roles, err := cfg.WithRoles(identities)
			if err != nil {
				return err
			}
			return launchProgram(cmd, args, func(ctx context.Context) (_ launch.Prepared, err error) {
				if wanted.Names, err = dotenv.ReadNames(templates...); err != nil {
					return launch.Prepared{}, exit.Usagef("--env-names: %w", err)
				}
				files, err := importer.ReadDotenv(wanted.Imported, allowedHosts)
				if err != nil {
					return launch.Prepared{}, err
				}
				who, err := caller.ResolveRun(ctx, cfg, caller.Program{
					Command: args, As: as, Imports: len(wanted.Imported) > 0, Only: len(wanted.Only) > 0,
					Proxy: given(cmd, "proxy", wanted.Proxy), Sandbox: confined,
				})
				if err != nil {
					return launch.Prepared{}, err
				}
				wanted.Proxy, wanted.ProxyChosen = who.Proxy, cmd.Flags().Changed("proxy")
				if who.Sandbox != nil {
					wanted.Sandbox, wanted.Tunnels = who.Sandbox, sandboxTunnels(who.Sandbox)
				}
				prepared, err := openAccess(ctx, cmd, who.Caller, wanted, files, args, roles...)
				if err != nil {
					err = errors.Join(err, who.Abandon(ctx))
				}
				return prepared, err
			})
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the program's name are the program's, even without --
	f.StringArrayVar(&wanted.Env, "env", nil, "set a variable from a secret: NAME=PATH; can be repeated")
	f.StringArrayVar(&templates, "env-names", nil, "set the variables that this file names, such as .env.example; can be repeated")
	f.StringArrayVar(&identities, "identity", nil, "certificate directory or OIDC token file to run with; repeat it for each role")
	f.StringArrayVar(&wanted.Files, "file", nil, "write a secret to a file on a tmpfs: FILE=PATH; can be repeated")
	f.StringArrayVar(&wanted.Clouds, "cloud", nil, "path of a cloud role; can be repeated")
	f.StringVar(&wanted.Broker, "broker", "", "the broker's unix socket (default: "+environ.BrokerEnv+", or the dev cluster's)")
	f.StringVar(&wanted.BrokerID, "broker-id", "", "the broker's SPIFFE ID, if an identity rule maps it to a broker")
	f.StringVar(&as, "as", "", "dev cluster identity to run as: TENANT/AGENT[/PROCESS], comma-separated for several (default: from @hexr_agent, the project's, or dev/DIRECTORY)")
	f.StringArrayVar(&wanted.Imported, "import", nil, "import this .env file into the dev cluster first; can be repeated, and later files win")
	f.StringSliceVar(&allowedHosts, "allow-host", nil, "with --import: let the file bind keys to this host, such as a gateway; can be repeated")
	f.StringSliceVar(&wanted.Only, "only", nil, "give the program only these secrets, and no SPIFFE identity; comma-separated or repeated")
	f.BoolVar(&wanted.Proxy, "proxy", false, "also act as the program's HTTPS proxy (default: as the project was imported)")
	f.StringVar(&others, "others", "allow", "with --proxy: allow or deny requests that contain no placeholder")
	addGuessableFlag(cmd, &wanted.Guessable)
	addSandboxFlags(f, &sandboxed, &confined.Sandbox)
	cmd.MarkFlagsMutuallyExclusive("as", "identity")
	return cmd
}

func addGuessableFlag(cmd *cobra.Command, paths *[]string) {
	cmd.Flags().StringSliceVar(paths, "allow-guessable", nil, "let the proxy accept this secret's placeholder in URLs without its lead; can be repeated")
}

// launchProgram replaces this process with a program, after a sidecar has prepared it.
func launchProgram(cmd *cobra.Command, command []string, prepare func(context.Context) (launch.Prepared, error)) error {
	return exit.With(launch.Program{
		Command: command,
		Prepare: func(ctx context.Context) (launch.Prepared, error) {
			cmd.SetContext(ctx)
			return prepare(ctx)
		},
		Report: func(err error) int { return exit.Report(cmd.ErrOrStderr(), err) },
	}.Run(cmd.Context()))
}

// openAccess imports files, reads the program's secrets, and starts what must run beside it.
func openAccess(ctx context.Context, cmd *cobra.Command, who caller.Caller, wanted program.Config, files *importer.Dotenv, command []string, roles ...caller.Role) (launch.Prepared, error) {
	if wanted.DenyOthers && !wanted.Proxy {
		return launch.Prepared{}, errOthers
	}
	wanted.DevDir, wanted.Broker = who.DevDir, cmp.Or(wanted.Broker, os.Getenv(environ.BrokerEnv))
	wanted.Command, wanted.Log = command, cmd.ErrOrStderr()
	wanted.Inherited = len(roles) <= 1 && who.Inherited()
	if !wanted.Inherited {
		program.LeaveOuterRun()
	}
	if files != nil {
		if err := files.Import(ctx, importer.Dev{Dir: who.DevDir, Proxy: wanted.Proxy, Dial: who.Dial, Log: wanted.Log, Sandboxed: wanted.Sandbox != nil}); err != nil {
			return launch.Prepared{}, err
		}
	}
	shared, err := who.Share(ctx, wanted.Log, roles...)
	if err != nil {
		return launch.Prepared{}, err
	}
	first := shared.Identity(shared.First)
	wanted.Dial, wanted.Token, wanted.Identities, wanted.Chosen = first.Dial, first.Token, shared.OtherIdentities, len(roles) > 0
	access, err := program.Open(ctx, wanted)
	if err != nil {
		shared.Close()
		return launch.Prepared{}, err
	}
	for _, advice := range sourceAdvice(ctx, wanted, access) {
		cmd.PrintErrln("hexrd:", advice)
	}
	serve := func(ctx context.Context) {
		defer shared.Close()
		if !shared.First.IsZero() { // the program needs its Workload API until it exits
			<-ctx.Done()
		}
		access.Wait(ctx)
		access.Close()
	}
	if plan := wanted.Sandbox; plan != nil {
		if err := connectSandbox(ctx, who, wanted, access); err != nil {
			access.Close()
			shared.Close()
			return launch.Prepared{}, err
		}
		return launch.Prepared{Env: plan.Environment(who.Environment(nil), access.Variables()), Sandbox: plan, Serve: serve}, nil
	}
	if len(wanted.Only) == 0 {
		return launch.Prepared{Env: shared.Environment(access.Variables()), Serve: serve}, nil
	}
	env, withheld := who.AnonymousEnvironment(access.Variables())
	if len(withheld) > 0 {
		cmd.PrintErrf("hexrd: --only withholds what may be credentials for hexrd: %s. If the program needs one for another server, "+
			"store it with `hexrd put NAME` and add it to --only\n", strings.Join(withheld, ", "))
	}
	return launch.Prepared{Env: env, Serve: serve}, nil
}

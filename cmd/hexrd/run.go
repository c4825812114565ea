package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

func newRunCommand() *cobra.Command {
	var wanted program.Config
	var as string
	cmd := &cobra.Command{
		Use:   "run [flags] -- CMD [ARG...]",
		Short: "Run a program with the secrets that it may use",
		Long: `Run a program as this agent, with its secrets in environment variables.

On your own machine, where neither HEXR_ADDR nor SPIFFE_ENDPOINT_SOCKET is set, it
uses the dev cluster, and starts that if necessary. There the program gets every secret
whose path is a variable's name, and --import first copies a .env file into the cluster.
With any other cluster the program gets only the plain secrets that --env or --file name.

A secret that only brokers may use ("hexrd put --broker") is there as a placeholder,
and the base URL of its service leads through the broker, which puts the value into
each request. So the program works, and never has the key. With --proxy that also
works for programs that read no base URL.

--env sets a further variable: to a placeholder, or for a plain secret to its value.
An environment is seen by every process of the same user and by root, and is
inherited by what CMD starts. --file writes a secret to a file in memory instead, which
is renewed when the secret changes, and is gone when CMD ends.

--cloud lets the program call AWS, Google Cloud, Azure or Anthropic without a key, by
the cloud role at that path ("hexrd cloud put").

hexrd run replaces variables that are set already.

To stop CMD from a script, send SIGTERM to hexrd run. In a terminal, hexrd run passes no
SIGINT on, since the terminal sends Ctrl-C to CMD itself.`,
		Example: `  hexrd run --import .env -- python agent.py
  hexrd run -- python agent.py
  hexrd run --env DATABASE_URL=db/url -- python agent.py`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("say which program to run, after --; to import alone, end with `-- true`")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := enterDev(cmd, as, args); err != nil {
				return err
			}
			return runProgram(cmd, wanted, args)
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the program's name are the program's, even without --
	f.StringArrayVar(&wanted.Env, "env", nil, "NAME=PATH; can be repeated")
	f.StringArrayVar(&wanted.Files, "file", nil, "FILE=PATH, with FILE on a tmpfs; can be repeated")
	f.StringArrayVar(&wanted.Clouds, "cloud", nil, "path of a cloud role; can be repeated")
	f.StringVar(&wanted.Broker, "broker", "", "the broker's unix socket (default: "+program.BrokerEnv+", or the dev cluster's)")
	f.StringVar(&wanted.BrokerID, "broker-id", "", "its SPIFFE ID, if an identity rule makes it a broker")
	f.StringVar(&as, "as", "", "TENANT/AGENT[/PROCESS] of the dev cluster to be; for several roles in one program with commas between (default: what @hexr_agent says, or dev/DIRECTORY)")
	f.StringVar(&wanted.Import, "import", "", "a .env file to put into the dev cluster first")
	f.BoolVar(&wanted.Proxy, "proxy", false, "be the program's HTTPS proxy, too")
	f.String("others", "allow", "allow or deny what --proxy gets without a placeholder")
	return cmd
}

func runProgram(cmd *cobra.Command, wanted program.Config, command []string) error {
	others := cmd.Flag("others").Value.String()
	if others != "allow" && others != "deny" || others == "deny" && !wanted.Proxy {
		return usageError(errors.New("--others: use allow or deny, with --proxy"))
	}
	if _, err := exec.LookPath(command[0]); err != nil {
		return usageError(fmt.Errorf("%w. No shell reads the command: write `python agent.py` for a script, and `env NAME=VALUE ...` for a variable", err))
	}
	wanted.DenyOthers = others == "deny"
	wanted.DevDir, wanted.Broker = calledDevDir(cmd), cmp.Or(wanted.Broker, os.Getenv(program.BrokerEnv))
	wanted.Log = cmd.ErrOrStderr()
	wanted.Dial = func(ctx context.Context) (*client.Client, error) { return dial(ctx, cmd) }
	wanted.Token = func(ctx context.Context, audience string) (string, error) {
		return fetchJWT(ctx, cmd, audience, spiffeid.ID{})
	}
	ending := []os.Signal{syscall.SIGTERM}
	if !signal.Ignored(os.Interrupt) { // a handler would undo that for the program, too
		ending = append(ending, os.Interrupt)
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), ending...)
	access, err := program.Open(ctx, wanted)
	stop() // from here on signals are for the program
	if err != nil {
		return err
	}
	defer access.Close()
	return runToEnd(command, access.Environment())
}

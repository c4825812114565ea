package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/lasting"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/quiet"
)

func newDevCommand() *cobra.Command {
	cfg := dev.Config{Version: version(), Restart: true}
	var fresh, yes bool
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local development cluster",
		Long: `Run a local cluster on loopback until Ctrl-C: node processes, a small CA and a SPIFFE
Workload API. Its data is kept between runs.

A dev cluster does not isolate processes of the same user. Anyone who can read its
directory has the CA's key, and each node's wrapper key is stored next to its data.`,
		Args: cobra.NoArgs,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if os.Getenv(devproject.SandboxEnv) != "" { // a program that unsets it can run a cluster of its own
				return exit.WrongUsage(devproject.ErrInSandbox)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(cfg.Validate(), dev.CheckDir(cfg.Dir)); err != nil { // before anything is removed
				return exit.WrongUsage(err)
			}
			if fresh {
				if err := removeDev(cmd, cfg.Dir, yes); err != nil {
					return err
				}
			}
			return runDev(cmd, cfg)
		},
	}
	cmd.PersistentFlags().StringVar(&cfg.Dir, "dir", caller.DevDir(), "directory of the dev cluster; "+dev.DirEnv+" also sets it")
	cmd.Flags().IntVar(&cfg.Nodes, "nodes", 3, "number of nodes")
	cmd.Flags().BoolVar(&fresh, "fresh", false, "delete the previous cluster's data and CA first; asks on a terminal")
	cmd.Flags().BoolVar(&yes, "yes", false, "with --fresh: do not ask")
	cmd.Flags().StringVar(&cfg.TrustDomain, "trust-domain", "", "SPIFFE trust domain (default hexr.cloud)")
	cmd.Flags().Bool("background", false, "another command is starting this cluster, and waits for it")
	cmd.Flag("background").Hidden = true
	cfg.SVIDTTL = time.Hour
	cmd.Flags().Var(durationFlag{&cfg.SVIDTTL}, "svid-ttl", "lifetime of SVIDs")
	cmd.AddCommand(newDevExecCommand(&cfg.Dir), newDevEnvCommand(&cfg.Dir), newDevNodesCommand(&cfg.Dir), newDevKillCommand(&cfg.Dir),
		newDevStartCommand(&cfg.Dir), newDevStopCommand(&cfg.Dir), newDevBackupCommand(&cfg.Dir), newDevRestoreCommand(&cfg.Dir), newDevTourCommand())
	return cmd
}

const devHints = `
In another terminal:
  hexrd ui        # see it in a browser
  hexrd dev exec acme/my-agent -- hexrd put db/password
  hexrd dev exec acme/my-agent -- hexrd get db/password
  hexrd dev exec /hexr/provisioner/acme/ann -- hexrd put my-key --broker openai --agent acme/my-agent
  hexrd dev exec acme/my-agent -- hexrd run -- python agent.py
  hexrd dev exec /hexr/operator/ann -- hexrd members
  hexrd dev exec /hexr/auditor/ben -- hexrd audit query
  hexrd dev nodes
  hexrd dev kill leader

Press Ctrl-C to stop.
`

func runDev(cmd *cobra.Command, cfg dev.Config) error {
	service := startService(cmd)
	service.UseText()
	ctx, stop := untilSignal(cmd)
	defer stop()
	ctx = quiet.WithLog(ctx, service.Logger())
	out := cmd.OutOrStdout()
	fronts := lasting.NewServer(ctx, caller.Absolute(cfg.Dir))
	defer fronts.Close()
	cfg.Progress, cfg.SyncFront = out, fronts.Sync
	cluster, err := dev.Start(ctx, cfg)
	if errors.Is(err, dev.ErrRunning) && !cmd.Flag("background").Changed && !dev.IsReady(ctx, cfg.Dir) {
		return adoptDev(ctx, cmd, cfg)
	}
	if err != nil {
		return err
	}
	fronts.Resume()
	showDev(cmd, cfg.Dir, cluster.Summary())
	select {
	case <-ctx.Done():
	case <-cluster.Stopped():
	}
	_, _ = fmt.Fprintln(out, "stopping")
	fronts.Close() // first, or they would ask for a new broker
	return cluster.Close()
}

// adoptDev is `hexrd dev` for a cluster that another command started at the same moment. It adds the missing nodes, and
// stops the cluster when ctx ends.
func adoptDev(ctx context.Context, cmd *cobra.Command, cfg dev.Config) error {
	cmd.PrintErrln("hexrd: another command is starting this cluster; using that one")
	control, err := dev.Find(ctx, cfg.Dir)
	if err == nil {
		var cluster dev.Summary
		if cluster, err = control.Adopt(ctx, cfg); err == nil {
			showDev(cmd, cfg.Dir, cluster)
			err = dev.AwaitStop(ctx, cfg.Dir)
		}
	}
	if ctx.Err() == nil {
		return err
	}
	return stopDev(cmd, cfg.Dir)
}

func showDev(cmd *cobra.Command, dir string, cluster dev.Summary) {
	hints := devHints
	if dir != dev.DefaultDir() {
		hints = strings.ReplaceAll(hints, "hexrd dev ", "hexrd dev --dir "+dir+" ")
		hints = strings.Replace(hints, "hexrd ui ", dev.DirEnv+"="+dir+" hexrd ui ", 1)
	}
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), "\nIt runs: %s, in trust domain %s.\nData, CA and logs are in %s. Processes of the same user are not isolated from each other.\n%s",
		strings.Join(cluster.Addresses, ", "), cluster.TrustDomain, dir, hints)
}

func newDevExecCommand(dir *string) *cobra.Command {
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "exec ID -- CMD [ARG...]",
		Short: "Run a program with an identity from the dev cluster",
		Long: `Run a program with an identity from the dev cluster. ID is TENANT/AGENT[/ROLE], or
the path of a SPIFFE ID, such as /hexr/operator/ann, /hexr/provisioner/acme/ci, or
/ns/acme/sa/researcher for a pod (see "hexrd identity"). To give a program several
identities, separate them with commas.

The command sets SPIFFE_ENDPOINT_SOCKET, HEXR_ADDR, HEXR_VAULT_URL, HEXR_CA_FILE and HEXR_DEV_DIR.`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			prepare := func(ctx context.Context) (p launch.Prepared, _ error) {
				access, err := devAccess(ctx, cmd, *dir, args[0], ttl)
				if err == nil {
					p.Command, p.Env = args[1:], environ.Shell().With(access.Variables())
				}
				return p, err
			}
			if launch.InSidecar() || !dev.IsRunning(*dir) { // a cluster that this process started would be the program's child
				return exit.With(launch.Run(cmd.Context(), prepare))
			}
			prepared, err := prepare(cmd.Context())
			if err != nil {
				return err
			}
			return exit.With(prepared.Exec(cmd.Context()))
		},
	}
	cmd.Flags().Var(durationFlag{&ttl}, "svid-ttl", "lifetime of the program's SVIDs (default: the cluster's)")
	return cmd
}

func newDevEnvCommand(dir *string) *cobra.Command {
	return &cobra.Command{
		Use: "env ID", Short: "Print an identity's environment variables, for an IDE", Args: cobra.ExactArgs(1),
		Long: `Print the environment variables that "hexrd dev exec" sets for an identity, for use in
an IDE's .env file. They stay valid while the cluster is running:

  hexrd dev env acme/my-agent > ide.env`,
		RunE: func(cmd *cobra.Command, args []string) error {
			access, err := devAccess(cmd.Context(), cmd, *dir, args[0], 0)
			if err != nil {
				return err
			}
			for _, variable := range access.Environment() {
				_, _ = fmt.Fprintln(cmd.OutOrStdout(), variable)
			}
			return nil
		},
	}
}

// devAccess returns an identity of the dev cluster in dir. It starts the cluster if necessary.
func devAccess(ctx context.Context, cmd *cobra.Command, dir, id string, ttl time.Duration) (dev.Access, error) {
	control, err := devConfig(cmd).FindOrStart(ctx, dir)
	if err != nil {
		return dev.Access{}, err
	}
	return control.Access(ctx, id, ttl)
}

// devConfig is callerConfig for a command that always uses the dev cluster.
func devConfig(cmd *cobra.Command) caller.Config {
	return caller.Config{Log: cmd.ErrOrStderr(), Version: version()}
}

func find(cmd *cobra.Command, dir string) (*dev.Control, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), caller.FindTimeout)
	defer cancel()
	return dev.Find(ctx, dir)
}

// devNodesCommand makes a command that runs do on the dev cluster, and shows the nodes that it returns.
func devNodesCommand(dir *string, use, short string, args int, do func(context.Context, *dev.Control, []string) ([]dev.NodeInfo, error)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(args),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := find(cmd, *dir)
			if err != nil {
				return err
			}
			c.WarnIfOlder(cmd.Context(), version(), cmd.ErrOrStderr())
			nodes, err := do(cmd.Context(), c, args)
			if err != nil {
				return err
			}
			t := outputOf(cmd).table("NODE\tADDRESS\tPID\tROLE\tSTATE\tDATA\tLOG")
			for _, n := range nodes {
				t.row(n, n.ID, n.Address, n.PID, n.Role, n.State, n.DataDir, n.LogFile)
			}
			return t.end()
		},
	}
}

func newDevNodesCommand(dir *string) *cobra.Command {
	cmd := devNodesCommand(dir, "nodes", "List the dev cluster's nodes", 0,
		func(ctx context.Context, c *dev.Control, _ []string) ([]dev.NodeInfo, error) { return c.Nodes(ctx) })
	cmd.Aliases = []string{"status"}
	return cmd
}

func newDevKillCommand(dir *string) *cobra.Command {
	var sig string
	cmd := devNodesCommand(dir, "kill NODE|leader", "Send a signal to a node's process", 1,
		func(ctx context.Context, c *dev.Control, args []string) ([]dev.NodeInfo, error) {
			n, err := c.Signal(ctx, args[0], strings.TrimPrefix(strings.ToUpper(sig), "SIG"))
			return []dev.NodeInfo{n}, err
		})
	cmd.Flags().StringVar(&sig, "signal", "KILL", "KILL, STOP, CONT, TERM, QUIT or ABRT")
	return cmd
}

func newDevStartCommand(dir *string) *cobra.Command {
	return devNodesCommand(dir, "start NODE", "Start a stopped node", 1,
		func(ctx context.Context, c *dev.Control, args []string) ([]dev.NodeInfo, error) {
			n, err := c.StartNode(ctx, args[0])
			return []dev.NodeInfo{n}, err
		})
}

func newDevStopCommand(dir *string) *cobra.Command {
	return &cobra.Command{
		Use: "stop", Short: "Stop the dev cluster and keep its data", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return stopDev(cmd, *dir) },
	}
}

func stopDev(cmd *cobra.Command, dir string) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), caller.FindTimeout)
	defer cancel()
	return dev.Stop(ctx, dir)
}

func newDevTourCommand() *cobra.Command {
	return &cobra.Command{
		Use: "tour", Short: "Run a guided demo on a temporary cluster", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := untilSignal(cmd)
			defer stop()
			return dev.Tour(ctx, cmd.OutOrStdout())
		},
	}
}

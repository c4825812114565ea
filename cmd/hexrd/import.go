package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

func newImportCommand() *cobra.Command {
	var flags importFlags
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import secrets from a .env file, your dev cluster, Vault, JSON or Kubernetes",
		Long: `Store each non-empty variable of a .env file as a secret that agents can read. A secret that
is already hidden stays hidden, and the output lists its hosts.

With --hide, a provisioner also hides the keys of known services, and those with a "# hexrd:"
comment, behind a broker. If a provisioner imports a new key of a known service, it must choose
--hide or --hide=false. On your own machine, use "hexrd run --import" instead.

  hexrd import --hide .env --agent acme/bot

With --from, import from another store. hexrd checks all secrets before it writes one, and
skips those that exist, so you can run the command again after an interruption:

  hexrd import --from vault secret/team --agent acme/bot    # uses VAULT_ADDR and VAULT_TOKEN
  doppler secrets download --no-file | hexrd import --from json - --agent acme/bot
  kubectl get secrets -o yaml | hexrd import --from kubernetes - --split --agent acme/bot

--from dev copies an agent of your dev cluster to the cluster of a context: its hidden keys with
their bindings, limits and expiries, and its other variables. It lists them, and asks on a
terminal. It shows no key and writes no file. It is refused inside "hexrd run".

  hexrd --context prod import --from dev dev/shop --agent acme/shop`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case flags.from == "dev":
				return importFromDev(cmd, args[0], flags)
			case flags.hide && flags.from+flags.Prefix != "":
				return exit.Usagef("--hide stores the variables of a .env file under their own names: remove --from and --prefix")
			case !flags.hide && (cmd.Flags().Changed("proxy") || len(flags.allowedHosts) > 0):
				return exit.Usagef("--proxy and --allow-host require --hide")
			case flags.from != "":
				return importFrom(cmd, args[0], flags)
			case flags.Split || flags.MapNames || flags.skipInvalid:
				return exit.Usagef("--map-names, --split and --skip-invalid require --from")
			}
			return importDotenv(cmd, args[0], flags)
		},
	}
	addScopeFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&flags.hide, "hide", false, "hide the keys that a broker can send, as a provisioner; --hide=false lets agents read them")
	addProxyFlag(cmd, &flags.proxy, "with --hide: the mode of 'hexrd run'; --proxy=false leaves the keys that need the proxy readable (default: --proxy)")
	f.StringSliceVar(&flags.allowedHosts, "allow-host", nil, "with --hide: let the file bind keys to this host, such as a gateway; can be repeated")
	f.StringVar(&flags.Prefix, "prefix", "", "prefix for each path, such as prod/")
	f.BoolVar(&flags.dryRun, "dry-run", false, "list the paths that would be written, and change nothing")
	f.StringVar(&flags.from, "from", "", "dev (with TENANT/AGENT instead of FILE), vault (with MOUNT/PATH), json or kubernetes (FILE may be - for standard input)")
	f.BoolVar(&flags.Split, "split", false, "with --from: store each field of a secret as PATH/FIELD")
	f.BoolVar(&flags.MapNames, "map-names", false, "with --from: turn names such as /prod/db or 'My App' into valid paths, and list them")
	f.BoolVar(&flags.Replace, "replace", false, "replace a key that was rotated since its last import; with --from: write a new version of all secrets that exist")
	f.BoolVar(&flags.skipInvalid, "skip-invalid", false, "with --from: skip secrets that fail the checks, and import the rest")
	return cmd
}

func importDotenv(cmd *cobra.Command, file string, flags importFlags) error {
	if !isConfigured(cmd) {
		return exit.Usagef("no cluster is configured. On your own machine use `hexrd run --import %s -- true`, "+
			"which also hides the keys of known services; for another cluster set %s and an identity", file, client.AddrEnv)
	}
	if flags.hide {
		return importHidden(cmd, file, flags)
	}
	env, err := dotenv.Read(file)
	if err != nil {
		return exit.Usagef("%w. Nothing was imported", err)
	}
	variables := filledVariables(cmd, env)
	replacesRotated := flags.Replace
	flags.Replace, flags.Compare = true, !flags.dryRun
	return withPlan(cmd, variables, flags.Config, func(ctx context.Context, c *client.Client, plan *importer.Plan) error {
		if err := plan.Err(); err != nil {
			if !errors.As(err, new(*client.Error)) && !errors.Is(err, importer.ErrPath) { // these have their own exit codes
				err = exit.WrongUsage(err)
			}
			return fmt.Errorf("%w. Nothing was imported", err)
		}
		if err := plan.CheckReplaced(nil); err != nil && !replacesRotated {
			return exit.Usagef("%w. To keep the stored one, remove its line. To replace it, add --replace. Nothing was imported", err)
		}
		if note := plan.CopiesNote(env); note != "" {
			cmd.PrintErrln("hexrd:", note)
		}
		if err := showPlan(cmd, plan, flags); err != nil || flags.dryRun {
			return err
		}
		err := plan.Write(ctx, c, func(e *importer.Entry) error {
			if e.Unchanged {
				return outputOf(cmd).one(e.Stored, "%s: version %d in %s, unchanged", e.Path, e.Stored.GetVersion(), e.Stored.GetScope())
			}
			defer suggestBroker(cmd, plan.Variable(e), e.Stored)
			return showPut(outputOf(cmd), e.Stored)
		})
		if err != nil {
			return plan.Incomplete(err)
		}
		return nil
	})
}

// withPlan checks entries against the command's cluster and scope.
func withPlan(cmd *cobra.Command, entries []importer.Entry, cfg importer.Config, do func(context.Context, *client.Client, *importer.Plan) error) error {
	return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		cfg.Scope, cfg.DevDir, cfg.Outer = scope, calledDevDir(cmd), called(cmd).Outer
		plan := importer.NewPlan(entries, cfg)
		if err := plan.Check(ctx, c); err != nil {
			return fmt.Errorf("%w. Nothing was imported", err)
		}
		if len(plan.ReadableKeys) > 0 && !cmd.Flags().Changed("hide") {
			return askToHide(cmd, plan)
		}
		return errors.Join(do(ctx, c, plan), recorderOf(cmd).Import(ctx, plan.Entries...))
	})
}

// filledVariables returns the variables of a file that have a value, and prints the warnings.
func filledVariables(cmd *cobra.Command, env *dotenv.Env) (variables []importer.Entry) {
	for _, warning := range env.Warnings {
		cmd.PrintErrln("hexrd:", warning)
	}
	var empty, samples []string
	for _, v := range env.Variables() {
		if v.Value != "" && v.IsUnfilled() {
			samples = append(samples, v.Name)
		}
		switch {
		case v.Value == "": // a template's blank line must not replace a key
			empty = append(empty, v.Name)
			continue
		case v.Flags != "":
			cmd.PrintErrf("hexrd: %s: only `hexrd import --hide`, as a provisioner, reads the comment above %s\n", v.At, v.Name)
		}
		variables = append(variables, importer.FromVariable(v))
	}
	sayUnfilled(cmd, empty, samples)
	return variables
}

// sayUnfilled names the variables without a real value in one line.
func sayUnfilled(cmd *cobra.Command, empty, samples []string) {
	var parts []string
	if len(empty) > 0 {
		parts = append(parts, "skipped "+notice.ShortList(empty)+", which the file leaves empty")
	}
	if len(samples) > 0 {
		parts = append(parts, "the file seems to have a template's sample or a masked key for "+notice.ShortList(samples))
	}
	if len(parts) > 0 {
		cmd.PrintErrln("hexrd:", strings.Join(parts, "; "))
	}
}

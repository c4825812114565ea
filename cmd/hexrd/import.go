package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

func newImportCommand() *cobra.Command {
	var flags importFlags
	cmd := &cobra.Command{
		Use:   "import FILE",
		Short: "Import secrets from a .env file, Vault, a JSON export or Kubernetes",
		Long: `Store each non-empty variable of a .env file as a secret that agents can read. A secret that
is already brokered stays brokered, and the output lists its hosts. On your own machine, use
"hexrd run --import FILE -- true" instead: it also hides the keys of known services behind a broker.

With --from, import from another store. hexrd checks all secrets before it writes one, and
skips those that exist, so you can run the command again after an interruption:

  hexrd import --from vault secret/team --agent acme/bot    # uses VAULT_ADDR and VAULT_TOKEN
  doppler secrets download --no-file | hexrd import --from json - --agent acme/bot
  kubectl get secrets -o yaml | hexrd import --from kubernetes - --split --agent acme/bot`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case flags.from != "":
				return importFrom(cmd, args[0], flags)
			case flags.Split || flags.skipInvalid || cmd.Flags().Changed("replace"):
				return usageError(errors.New("--split, --replace and --skip-invalid require --from"))
			}
			return importDotenv(cmd, args[0], flags)
		},
	}
	addScopeFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&flags.Prefix, "prefix", "", "prefix for each path, such as prod/")
	f.BoolVar(&flags.dryRun, "dry-run", false, "list the paths that would be written, and change nothing")
	f.StringVar(&flags.from, "from", "", "vault (with MOUNT/PATH instead of FILE), json or kubernetes (FILE may be - for standard input)")
	f.BoolVar(&flags.Split, "split", false, "with --from: store each field of a secret as PATH/FIELD")
	f.BoolVar(&flags.Replace, "replace", false, "with --from: write a new version of secrets that exist")
	f.BoolVar(&flags.skipInvalid, "skip-invalid", false, "with --from: skip secrets that fail the checks, and import the rest")
	return cmd
}

func importDotenv(cmd *cobra.Command, file string, flags importFlags) error {
	if !isConfigured(cmd) {
		return usageError(fmt.Errorf("no cluster is configured. On your own machine use `hexrd run --import %s -- true`, "+
			"which also hides the keys of known services; for another cluster set %s and %s", file, client.AddrEnv, client.SocketEnv))
	}
	variables, err := readVariables(cmd, file)
	if err != nil {
		return usageError(fmt.Errorf("%w. Nothing was imported", err))
	}
	return withClient(cmd, func(ctx context.Context, c *client.Client) error {
		scope, err := scopeOf(ctx, cmd, c)
		if err != nil {
			return err
		}
		if !flags.dryRun {
			return putVariables(ctx, cmd, c, scope, flags.Prefix, variables)
		}
		for _, v := range variables {
			if err := showDryRun(cmd, flags.Prefix+v.Name); err != nil {
				return err
			}
		}
		return nil
	})
}

func showDryRun(cmd *cobra.Command, path string) error {
	return outputOf(cmd).one(map[string]any{"path": path, "dry_run": true}, "%s: would be stored", path)
}

// readVariables returns the variables of a file that have a value, and prints the warnings.
func readVariables(cmd *cobra.Command, file string) (variables []dotenv.Variable, _ error) {
	env, err := dotenv.Read(file)
	if err != nil {
		return nil, err
	}
	for _, warning := range env.Warnings {
		cmd.PrintErrln("hexrd:", warning)
	}
	for _, v := range env.Variables() {
		switch {
		case strings.Contains(v.Value, hexrv1.PlaceholderMark):
			return nil, fmt.Errorf("%s: %s contains a `hexrd run` placeholder, not a key: remove that line", v.At, v.Name)
		case v.Value == "": // a template's blank line must not replace a key
			cmd.PrintErrf("hexrd: skipped %s: it has no value in the file\n", v.Name)
			continue
		case v.Flags != "":
			cmd.PrintErrf("hexrd: %s: only `hexrd run --import` reads the comment above %s. To hide the key here, use `hexrd put --broker custom`\n", v.At, v.Name)
		}
		variables = append(variables, v)
	}
	return variables, nil
}

// putVariables stores variables, except those whose value the caller can tell is unchanged.
func putVariables(ctx context.Context, cmd *cobra.Command, c *client.Client, scope, prefix string, variables []dotenv.Variable) error {
	own, err := program.Patiently(ctx, func() (map[string]*hexrv1.SecretInfo, error) { return ownSecrets(ctx, c, scope, prefix) })
	if err != nil {
		return err
	}
	for _, v := range variables {
		path := prefix + v.Name
		if s := own[path]; s != nil && holds(ctx, c, s, v.Value) {
			same := &hexrv1.PutResponse{Path: path, Version: s.GetVersion(), Scope: s.GetScope(), CreatedAt: s.GetCreatedAt()}
			if err := outputOf(cmd).one(same, "%s: version %d in %s, unchanged", path, s.GetVersion(), s.GetScope()); err != nil {
				return err
			}
			continue
		}
		resp, err := program.Patiently(ctx, func() (*hexrv1.PutResponse, error) {
			return c.Put(ctx, path, []byte(v.Value), client.PutOptions{Scope: scope})
		})
		if err != nil {
			return fmt.Errorf("%s: %s: %w; the variables before it in alphabetical order were imported", v.At, path, err)
		}
		if err := showPut(outputOf(cmd), resp); err != nil {
			return err
		}
		suggestBroker(cmd, v.Name, resp)
	}
	return nil
}

// ownSecrets returns the lasting secrets that a calling agent has put itself, by path. Those are safe to read for a comparison,
// since none is a canary. Provisioners can't read values, so they have none.
func ownSecrets(ctx context.Context, c *client.Client, scope, prefix string) (map[string]*hexrv1.SecretInfo, error) {
	who, err := c.WhoAmI(ctx)
	if err != nil || who.GetClass() != "agent" {
		return nil, err
	}
	own := map[string]*hexrv1.SecretInfo{}
	scope = cmp.Or(scope, hexrv1.SplitID(who.GetTakenFor()).Scope())
	for s, err := range c.List(ctx, client.ListOptions{Scope: scope, Prefix: prefix, PageSize: 1000}) {
		if err != nil {
			return nil, err
		}
		if !s.GetByProvisioner() && s.GetExpiresAt() == nil {
			own[s.GetPath()] = s
		}
	}
	return own, nil
}

// holds reports whether a secret has that value. If the read fails, the put that follows reports why.
func holds(ctx context.Context, c *client.Client, s *hexrv1.SecretInfo, value string) bool {
	if s.GetSize() != uint64(len(value)) {
		return false
	}
	stored, err := program.Patiently(ctx, func() (client.Secret, error) { return c.Get(ctx, s.GetPath(), client.At{Scope: s.GetScope()}) })
	return err == nil && stored.Text() == value
}

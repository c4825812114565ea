package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/shell"
)

func newCopyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "copy PATH [NEW-PATH]", Short: "Copy a secret to another path or scope, without its value", Args: cobra.RangeArgs(1, 2),
		Long: `Create a secret from the current version of another, in the same tenant. Nobody sees the value,
so this works for hidden keys too. It takes an operator. In a project, it uses the dev cluster's.

The copy has the original's binding, limit, labels and expiry, but no rotation schedule.
It counts as provisioned, so agents cannot change it. Later changes to one don't affect the other.

A copy replaces nothing. OAuth grants, cloud roles and canaries can't be copied.`,
		Example: `  hexrd copy OPENAI_API_KEY LLM_KEY --to-tenant dev
  hexrd --context prod copy OPENAI_API_KEY --agent acme/old --to-agent acme/new`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
				return copySecret(ctx, cmd, c, scope, args[0], args[len(args)-1])
			})
		},
	}
	addScopeFlags(cmd)
	cmd.Flags().String("to-scope", "", "copy to this scope: one of the project's roles, or a full scope")
	cmd.Flags().String("to-agent", "", "copy to this agent's scope: TENANT/AGENT")
	cmd.Flags().String("to-tenant", "", "copy to this tenant's shared scope")
	cmd.MarkFlagsMutuallyExclusive("to-scope", "to-agent", "to-tenant")
	return cmd
}

func copySecret(ctx context.Context, cmd *cobra.Command, c *client.Client, scope, path, toPath string) (err error) {
	o := client.CopyOptions{Scope: scope, ToPath: toPath, ToScope: scope}
	for _, name := range scopeFlags {
		switch f := cmd.Flag("to-" + name); {
		case !f.Changed:
		case f.Value.String() == "": // an unset shell variable must not choose who gets the secret
			return exit.Usagef("--%s is empty", f.Name)
		default:
			if o.ToScope, err = scopeOf(ctx, cmd, c, "to-"); err != nil {
				return err
			}
		}
	}
	switch {
	case o.Scope == "":
		return exit.Usagef("say whose secret this is: use --agent TENANT/AGENT, --tenant or a full --scope")
	case o.ToScope == o.Scope && toPath == path:
		return exit.Usagef("name another destination: give a new path, --to-agent, --to-tenant or --to-scope")
	}
	resp, err := recorderOf(cmd).Copy(ctx, c, path, o)
	if resp == nil {
		return explainCopy(cmd, o, err)
	}
	defer noteAfterCopy(ctx, cmd, c, path, resp)
	return errors.Join(err, showCopy(outputOf(cmd), path, resp))
}

// explainCopy adds what the node's refusal can't say.
func explainCopy(cmd *cobra.Command, o client.CopyOptions, err error) error {
	switch e, _ := errors.AsType[*client.Error](err); {
	case e == nil:
	case e.Code == codes.Unimplemented && calledDevDir(cmd) != "":
		return errors.New("the running dev cluster is too old to copy secrets: run `hexrd dev stop`, and try again")
	case e.Code == codes.Unimplemented:
		return fmt.Errorf("the node is too old to copy secrets: upgrade all nodes, then run `hexrd upgrade finish%s`", callerFlags(cmd))
	case e.Reason == "DESTINATION_EXISTS":
		return fmt.Errorf("%w. To remove it permanently, a provisioner runs `hexrd destroy %s --all --scope %s%s`",
			err, shell.Word(o.ToPath), shell.Word(o.ToScope), callerFlags(cmd))
	}
	return err
}

func showCopy(o output, source string, resp *hexrv1.CopyResponse) error {
	facts := []string{"not hidden"}
	if resp.GetBinding() != nil {
		facts[0] = "hidden, bound to " + targets.Summary(resp.GetBinding(), " and ")
	}
	if resp.GetLimit() != nil {
		facts = append(facts, "limit "+resp.GetLimit().Text())
	}
	if resp.GetExpiresAt() != nil {
		facts = append(facts, "expires at "+when(resp.GetExpiresAt()))
	}
	return o.one(resp, "%s: version %d in %s, copied from version %d of %s, %s",
		resp.GetPath(), resp.GetVersion(), resp.GetScope(), resp.GetSourceVersion(), source, strings.Join(facts, ", "))
}

// noteAfterCopy says what the user must know to switch to the copy.
func noteAfterCopy(ctx context.Context, cmd *cobra.Command, c *client.Client, source string, resp *hexrv1.CopyResponse) {
	cmd.PrintErrln("hexrd: the original stays, and replacing it will not change the copy")
	switch {
	case resp.GetBinding() == nil:
		cmd.PrintErrln("hexrd: the copy counts as provisioned, so agents can read it but not change it")
	case resp.GetPath() == source:
		cmd.PrintErrln("hexrd: the copy has the same placeholder as the original")
	default:
		cmd.PrintErrf("hexrd: the copy's placeholder is the original's, with %s instead of %s\n", wire.Placeholder(resp.GetPath()), wire.Placeholder(source))
	}
	noteFirstSecret(ctx, cmd, c, &hexrv1.PutResponse{Path: resp.GetPath(), Scope: resp.GetScope(), Version: resp.GetVersion()})
	warnOfShadows(ctx, cmd, c, resp.GetPath(), resp.GetScope())
}

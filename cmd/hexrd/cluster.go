package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newInitCommand() *cobra.Command {
	var withoutToken bool
	cmd := clientCommand("init", "Make a node the first of a new cluster, once", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			err := c.Init(ctx)
			next := "let others join with `hexrd token create NODE-ID`"
			if withoutToken && (err == nil || errors.Is(err, client.ErrConflict)) {
				_, err = c.SetSetting(ctx, "join_without_token", "true")
				next = "others join by themselves"
			}
			if err != nil {
				return err
			}
			_, _ = c.Settings(ctx) // waits until the node leads
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			return o.one(status, "%s has begun a cluster: %s", status.GetNode(), next)
		})
	cmd.Flags().BoolVar(&withoutToken, "join-without-token", false, "let every node join that has a node's SPIFFE ID; a cluster that is there already is no error then")
	call := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if addr := cmd.Flag("addr").Value.String(); addr == "" || strings.Contains(addr, ",") {
			return usageError(errors.New("--addr: name the one node that is to be the first"))
		}
		return call(cmd, args)
	}
	cmd.Long = `Make the node at --addr, which runs with an empty data directory, the first of a
new cluster. This works from any machine that has an operator's SVID, and is
needed once in a cluster's life: all other nodes join.

Exit code 5 says that there is a cluster already, on this node or on those of its
--join. While one of those does not answer, the exit code is 6: start it, and try again.`
	return cmd
}

func newMembersCommand() *cobra.Command {
	cmd := clientCommand("members", "List the members: who leads, who lags, how many failures can be borne", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			m, err := c.Members(ctx)
			if err != nil {
				return err
			}
			if err := showMembers(o, m); err != nil || o.json {
				return err
			}
			_, err = fmt.Fprintf(o.w, "%s leads; voters: %s\n", cmp.Or(m.GetLeader(), "nobody"), margin(m))
			return err
		})
	cmd.AddCommand(
		clientCommand("remove NODE-ID", "Take a node out of the cluster for good", cobra.ExactArgs(1),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				if err := c.RemoveMember(ctx, args[0]); err != nil {
					return err
				}
				return o.one(map[string]string{"removed": args[0]}, "%s is removed: `hexrd status` shows how many failures the others can bear", args[0])
			}),
		clientCommand("transfer [NODE-ID]", "Move leadership to a voter, or to the most up to date one", cobra.MaximumNArgs(1),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				to := ""
				if len(args) == 1 {
					to = args[0]
				}
				leader, err := c.TransferLeadership(ctx, to)
				if err != nil {
					return err
				}
				return o.one(map[string]string{"leader": leader}, "%s leads", leader)
			}),
	)
	return cmd
}

func newTokenCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "token", Short: "Tokens that let new nodes join"}
	var ttl time.Duration
	var replace bool
	var create *cobra.Command
	create = clientCommand("create NODE-ID", "Make a join token for a node ID; it is shown once", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			createToken := c.CreateToken
			if replace {
				createToken = c.ReplaceToken
			}
			t, err := createToken(ctx, args[0], ttl)
			if err != nil {
				return err
			}
			if t.GetNeedsReplace() {
				create.PrintErrf("%s is or was a member: an empty disk can take its place only with a token of --replace\n", args[0])
			}
			return o.one(t, "%s", t.GetToken())
		})
	create.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long it may be used, at most 24h")
	create.Flags().BoolVar(&replace, "replace", false, "the node takes the place of the member of this ID, whose disk is lost")
	cmd.AddCommand(create,
		clientCommand("list", "List join tokens, without their secret", cobra.NoArgs,
			func(ctx context.Context, o output, c *client.Client, _ []string) error {
				tokens, err := c.ListTokens(ctx)
				if err != nil {
					return err
				}
				t := o.table("ID\tNODE\tCREATED\tEXPIRES\tUSED\tREPLACE")
				for _, k := range tokens {
					t.row(k, k.GetId(), k.GetNodeId(), when(k.GetCreatedAt()), when(k.GetExpiresAt()), k.GetUsed(), k.GetReplace())
				}
				return t.end()
			}),
		clientCommand("revoke ID", "Make a join token useless", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				return c.RevokeToken(ctx, args[0])
			}),
	)
	return cmd
}

func newSettingsCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "settings", Short: "The cluster's settings"}
	cmd.AddCommand(
		clientCommand("get", "Show all settings", cobra.NoArgs,
			func(ctx context.Context, o output, c *client.Client, _ []string) error {
				s, err := c.Settings(ctx)
				if err != nil {
					return err
				}
				return o.pairs(s)
			}),
		clientCommand("set NAME VALUE", "Change a setting", cobra.ExactArgs(2),
			func(ctx context.Context, o output, c *client.Client, args []string) error {
				s, err := c.SetSetting(ctx, args[0], args[1])
				if err != nil {
					return err
				}
				return o.pairs(map[string]string{args[0]: s[args[0]]})
			}),
	)
	return cmd
}

func newBlockCommand() *cobra.Command {
	cmd := clientCommand("block SUBJECT", "Refuse a SPIFFE ID, agent/TENANT/AGENT or agent/TENANT from now on", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			if err := c.Block(ctx, args[0]); err != nil {
				return err
			}
			note := ""
			if !o.json && madeNoCall(ctx, c, args[0]) {
				note = ", but it made no call in the last 24 hours: is the name right?"
			}
			return o.one(map[string]string{"subject": args[0]}, "blocked %s%s", args[0], note)
		})
	cmd.AddCommand(clientCommand("list", "List who is blocked", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			subjects, err := c.Blocks(ctx)
			if err != nil {
				return err
			}
			for _, s := range subjects {
				if err := o.one(map[string]string{"subject": s}, "%s", s); err != nil {
					return err
				}
			}
			return nil
		}))
	return cmd
}

// madeNoCall reports whether the audit of the last 24 hours has no row of a subject. It returns false if the query
// fails or is slow.
func madeNoCall(ctx context.Context, c *client.Client, subject string) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for range c.AuditQuery(ctx, &hexrv1.QueryRequest{Caller: subject, Since: timestamppb.New(time.Now().Add(-24 * time.Hour)), PageSize: 1}) { //nolint:errcheck // after an error it is not known either
		return false
	}
	return true
}

func newUnblockCommand() *cobra.Command {
	return clientCommand("unblock SUBJECT", "Take a block back", cobra.ExactArgs(1),
		func(ctx context.Context, _ output, c *client.Client, args []string) error {
			return c.Unblock(ctx, args[0])
		})
}

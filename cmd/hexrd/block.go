package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/issuetime"
)

func newBlockCommand() *cobra.Command {
	var issuedBefore string
	var cmd *cobra.Command
	cmd = clientCommand("block SUBJECT", "Deny all calls from an identity, or revoke its earlier certificates", cobra.ExactArgs(1),
		func(ctx context.Context, o output, c *client.Client, args []string) error {
			subject, err := clusterDomain(ctx, c).subject(args[0])
			if err != nil {
				return err
			}
			if issuedBefore != "" {
				return revoke(ctx, cmd, c, subject, issuedBefore)
			}
			if err := c.Block(ctx, subject); err != nil {
				return err
			}
			err = o.one(map[string]string{"subject": subject}, "blocked %s%s", subject, doubtName(ctx, o, c, subject))
			warnOfUnblockedClasses(cmd, subject)
			if !o.json {
				cmd.PrintErrf("If a key was lost, unblocking would make it work again. Revoke it first: `hexrd block %s --issued-before now`\n", subject)
			}
			return err
		})
	cmd.Long = `Deny all calls from SUBJECT, until ` + "`hexrd unblock`" + `. An agent stands for all its roles. A tenant
stands for its agents, but not for its provisioners, auditors or brokers.
SUBJECT is ` + subjectUsage + `.

--issued-before revokes only the certificates and tokens that were issued before a time, and
the tokens derived from them. This is permanent. Replace a lost key first, because an ordinary
renewal would sign it again: ` + "`hexrd cert renew --new-key NAME`" + ` prints the time to use.`
	cmd.Flags().StringVar(&issuedBefore, "issued-before", "", "revoke credentials issued before this time: now, "+timeUsage)
	cmd.AddCommand(clientCommand("list", "List blocked identities and revoked credentials", cobra.NoArgs, listBlocks))
	return cmd
}

func revoke(ctx context.Context, cmd *cobra.Command, c *client.Client, subject, issuedBefore string) error {
	if issuedBefore == "now" {
		issuedBefore = "0s"
	}
	before, err := parseTime(issuedBefore)
	if err != nil {
		return exit.WrongUsage(err)
	}
	if err := c.Revoke(ctx, subject, before.AsTime()); err != nil {
		return err
	}
	o, text := outputOf(cmd), issueTimeText(before.AsTime())
	err = o.one(map[string]string{"subject": subject, "issued_before": text},
		"revoked the credentials of %s issued before %s%s", subject, text, doubtName(ctx, o, c, subject))
	warnOfUnblockedClasses(cmd, subject)
	cmd.PrintErrf("An ordinary renewal would sign a lost key again. If it came from `hexrd cert` and you have not replaced it yet, "+
		"do that first: `hexrd cert renew --new-key %s`\n", subject)
	if strings.HasPrefix(hexrv1.SplitID(subject).Path, "/hexr/keysync/") {
		cmd.PrintErrln("Its holder could have forged logins. To end those, run `hexrd oidc remove` for each synced issuer, and add it again.")
	}
	return err
}

// warnOfUnblockedClasses says whom agent/TENANT leaves out, since it reads as if it closed the tenant.
func warnOfUnblockedClasses(cmd *cobra.Command, subject string) {
	if tenant, ok := strings.CutPrefix(subject, "agent/"); ok && !strings.Contains(tenant, "/") {
		cmd.PrintErrf("This covers only the agents of %s, not its provisioners, auditors or brokers. Block each of those by its own ID.\n", tenant)
	}
}

func issueTimeText(t time.Time) string { return t.UTC().Format(issuetime.Layout) }

func listBlocks(ctx context.Context, o output, c *client.Client, _ []string) error {
	all, err := c.ListBlocks(ctx)
	if err != nil {
		return err
	}
	for _, s := range all.GetSubjects() {
		if err := o.one(map[string]string{"subject": s}, "%s", s); err != nil {
			return err
		}
	}
	for _, r := range all.GetRevocations() {
		s, before := r.GetSubject(), issueTimeText(r.GetIssuedBefore().AsTime())
		if err := o.one(map[string]string{"subject": s, "issued_before": before}, "%s issued before %s", s, before); err != nil {
			return err
		}
	}
	return nil
}

// doubtName returns a warning if a subject may be mistyped.
func doubtName(ctx context.Context, o output, c *client.Client, subject string) string {
	if !o.json && madeNoCall(ctx, c, subject) {
		return ", but it made no call in the last 24 hours: check the name. (A broker's calls count as calls of its agents.)"
	}
	return ""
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
	return clientCommand("unblock SUBJECT", "Remove a block; credentials revoked with --issued-before stay revoked", cobra.ExactArgs(1),
		func(ctx context.Context, _ output, c *client.Client, args []string) error {
			subject, err := clusterDomain(ctx, c).subject(args[0])
			if err != nil {
				return err
			}
			return c.Unblock(ctx, subject)
		})
}

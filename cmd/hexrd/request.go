package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

func newRequestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "request", Short: "Request secrets, and approve or deny requests",
		Long: `An agent requests a secret that it lacks, and a provisioner of its tenant approves or denies it:

  hexrd request create api-keys/stripe --reason "refund order 4711"     # as the agent
  hexrd request list                                                    # as a provisioner
  hexrd request approve 812 --expires 1h < key
  hexrd request deny 812 --reason "use the test account"

An unanswered request expires after 7 days. A model may have written the reason, so do not
trust it. Check which agent is asking for which secret, and what that agent did before.`,
	}
	cmd.AddCommand(needs(caller.Agent, newRequestCreateCommand()), needs(caller.Provisioner, newRequestListCommand()),
		needs(caller.Provisioner, newRequestApproveCommand()), needs(caller.Provisioner, newRequestDenyCommand()))
	return cmd
}

func newRequestCreateCommand() *cobra.Command {
	var reason string
	var wait time.Duration
	cmd := clientCommand("create PATH", "Request a secret, as the agent that needs it", onePath, func(ctx context.Context, o output, c *client.Client, args []string) error {
		if reason == "" {
			return exit.Usagef("--reason: say what the secret is for, so that a provisioner can decide")
		}
		r, err := c.RequestSecret(ctx, args[0], reason)
		if err == nil && wait > 0 {
			r, err = awaitAnswer(ctx, c, r, wait)
		}
		if err != nil {
			return err
		}
		if err := o.one(r, "request %d for %s is %s", r.GetId(), r.GetPath(), requestState(r)); err != nil {
			return err
		}
		switch {
		case r.GetState() == hexrv1.SecretRequest_DENIED:
			return fmt.Errorf("%w: a provisioner denied the request", client.ErrDenied)
		case r.GetState() == hexrv1.SecretRequest_OPEN && wait > 0:
			return fmt.Errorf("%w: the request is still open; run this again to keep waiting", client.ErrNotFound)
		}
		return nil
	})
	cmd.Flags().StringVar(&reason, "reason", "", "what the secret is for, in up to 400 bytes")
	cmd.Flags().Var(durationFlag{&wait}, "wait", "how long to wait for an answer; on timeout, exit with code 3 and leave the request open")
	return cmd
}

func awaitAnswer(ctx context.Context, c *client.Client, r *hexrv1.SecretRequest, wait time.Duration) (*hexrv1.SecretRequest, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	answered, err := c.AwaitAnswer(ctx, r)
	if errors.Is(err, context.DeadlineExceeded) {
		return r, nil
	}
	return answered, err
}

func requestState(r *hexrv1.SecretRequest) string {
	state := strings.ToLower(r.GetState().String())
	if r.GetAnswer() != "" {
		state += ": " + hexrv1.Printable(r.GetAnswer())
	}
	return state
}

func newRequestListCommand() *cobra.Command {
	var all bool
	cmd := clientCommand("list", "List open requests: an agent sees its own, a provisioner sees its tenant's", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			requests, err := c.Requests(ctx)
			if err != nil {
				return err
			}
			t := o.table("ID\tAGENT\tPATH\tASKED\tSTATE\tREASON")
			for _, r := range requests {
				if !all && r.GetState() != hexrv1.SecretRequest_OPEN {
					continue
				}
				t.row(r, r.GetId(), shortScope(r.GetScope()), r.GetPath(), when(r.GetCreatedAt()), requestState(r), r.GetReason())
			}
			return t.end()
		})
	cmd.Flags().BoolVar(&all, "all", false, "include requests answered in the last 7 days")
	return cmd
}

// shortScope is TENANT/AGENT for an agent's scope, and TENANT for a tenant's.
func shortScope(scope string) string {
	return strings.TrimSuffix(strings.TrimPrefix(hexrv1.SplitID(scope).Path, "/agent/"), "/*")
}

func newRequestApproveCommand() *cobra.Command {
	var file string
	var opts client.PutOptions
	cmd := answerCommand("approve ID", "Approve a request by storing the secret",
		func(ctx context.Context, cmd *cobra.Command, o output, c *client.Client, r *hexrv1.SecretRequest) error {
			binding, err := bindingWithExchange(cmd)
			if err != nil {
				return err
			}
			binding, value, err := readBoundValue(cmd, binding, file)
			if err != nil {
				return err
			}
			opts.Binding, opts.Scope = binding, r.GetScope()
			v := visibility.Variable{Name: r.GetPath(), Value: strings.TrimSpace(string(value))}
			if value, _, err = checkValue(ctx, cmd, c, v, value, opts, nil); err != nil {
				return err
			}
			resp, err := c.ApproveRequest(ctx, r, value, opts)
			if err != nil {
				return err
			}
			if resp.GetBinding() != nil {
				suggestBroker(cmd, v, resp)
			}
			return errors.Join(recorderOf(cmd).Put(ctx, resp, value), showPut(o, resp))
		})
	cmd.Long = `Approve a request by storing the secret in the agent's scope. The value is read as for "hexrd put".
With --broker, the agent can use the key but never sees it; see "hexrd put --help".
A known service's key needs that flag, or else --broker none.`
	addBindingFlags(cmd)
	targets.AddExchangeFlags(cmd.Flags())
	cmd.Flags().StringVar(&file, "file", "", "read the value from this file")
	addExpiresFlag(cmd, &opts.ExpiresIn)
	return cmd
}

func newRequestDenyCommand() *cobra.Command {
	var reason string
	cmd := answerCommand("deny ID", "Deny a request",
		func(ctx context.Context, _ *cobra.Command, o output, c *client.Client, r *hexrv1.SecretRequest) error {
			denied, err := c.DenyRequest(ctx, r, reason)
			if err != nil {
				return err
			}
			return o.one(denied, "request %d is denied", denied.GetId())
		})
	cmd.Flags().StringVar(&reason, "reason", "", "reason to show to the agent")
	return cmd
}

// answerCommand finds a request by its ID, and shows on standard error what it is about.
func answerCommand(use, short string, do func(context.Context, *cobra.Command, output, *client.Client, *hexrv1.SecretRequest) error) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.ExactArgs(1)}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		id, err := strconv.ParseUint(args[0], 10, 64)
		if err != nil {
			return exit.Usagef("specify the request's ID, as shown by `hexrd request list`")
		}
		return withClient(cmd, func(ctx context.Context, c *client.Client) error {
			o := outputOf(cmd)
			requests, err := c.Requests(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(requests, func(r *hexrv1.SecretRequest) bool { return r.GetId() == id })
			if i < 0 {
				return fmt.Errorf("%w: there is no request %d: see `hexrd request list`", client.ErrNotFound, id)
			}
			r := requests[i]
			if r.GetState() != hexrv1.SecretRequest_OPEN {
				return fmt.Errorf("%w: request %d is %s", client.ErrConflict, id, requestState(r))
			}
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "%s asked for %s: %s\n", shortScope(r.GetScope()), r.GetPath(), hexrv1.Printable(r.GetReason()))
			return do(ctx, cmd, o, c, r)
		})
	}
	return cmd
}

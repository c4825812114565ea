package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

func newLimitCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "limit PATH", Short: "Cap a hidden key's requests, or make it read-only", Args: onePath, RunE: runLimit,
		Long: `Restrict what agents can do with a hidden key. It takes a provisioner, but not the key's value.
The limit survives puts, imports and rollbacks, and new copies in narrower scopes inherit it.

--requests counts for each agent, in windows of the UTC calendar: second, minute, hour, day,
week or month. Further requests get a 403. "hexrd describe" shows the counts.

--read-only is for GitHub and GitLab. It allows GET, HEAD and git's fetch. GraphQL stops
working, and so does much of "gh".`,
		Example: `  hexrd limit OPENAI_API_KEY --requests 500/day
  hexrd limit GITHUB_TOKEN --read-only --tenant acme
  hexrd limit OPENAI_API_KEY --lift`,
	}
	addScopeFlags(cmd)
	cmd.Flags().String("requests", "", "cap for each agent, such as 500/day; none removes it")
	cmd.Flags().Bool("read-only", false, "allow only GET, HEAD and git's fetch; --read-only=false allows writes again")
	cmd.Flags().Bool("lift", false, "remove the cap and --read-only")
	cmd.MarkFlagsMutuallyExclusive("lift", "requests")
	cmd.MarkFlagsMutuallyExclusive("lift", "read-only")
	return cmd
}

func runLimit(cmd *cobra.Command, args []string) error {
	options, err := limitOptions(cmd.Flags())
	if err != nil {
		return err
	}
	return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		options.Scope = scope
		resp, err := c.SetLimit(ctx, args[0], options)
		if err != nil {
			return err
		}
		if err := outputOf(cmd).one(resp, "%s: %s", resp.GetPath(), resp.GetLimit().Text()); err != nil {
			return err
		}
		log := &notice.Log{Writer: cmd.ErrOrStderr()}
		readOnly := options.ReadOnly != nil && *options.ReadOnly
		if readOnly {
			log.Say("the key now allows only GET, HEAD and git's fetch. GraphQL stops working, and so does much of `gh`")
		}
		sayUncovered(ctx, c, log, resp, readOnly, callerFlags(cmd))
		return nil
	})
}

// limitOptions leaves the window's name for the cluster to check.
func limitOptions(flags *pflag.FlagSet) (o client.LimitOptions, _ error) {
	if lift, _ := flags.GetBool("lift"); lift {
		return client.LimitOptions{Requests: new(uint64), ReadOnly: new(false)}, nil
	}
	if readOnly, _ := flags.GetBool("read-only"); flags.Changed("read-only") {
		o.ReadOnly = &readOnly
	}
	switch rate, _ := flags.GetString("requests"); {
	case rate == "none":
		o.Requests = new(uint64)
	case flags.Changed("requests"):
		number, per, _ := strings.Cut(rate, "/")
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil || n == 0 || per == "" {
			return o, exit.Usagef("--requests: use a positive number and a window, such as 500/day, or none")
		}
		o.Requests, o.Per = &n, per
	case o.ReadOnly == nil:
		return o, exit.Usagef("give --requests, --read-only or --lift; `hexrd describe` shows the current limit")
	}
	return o, nil
}

// limitLines are what describe adds for a secret with a limit.
func limitLines(s *hexrv1.SecretInfo) string {
	if s.GetLimit() == nil {
		return ""
	}
	lines := []string{"", "limit    " + s.GetLimit().Text()}
	if usage := s.GetUsage(); usage != nil {
		lines = append(lines, "requests in the window that ends "+when(usage.GetEndsAt()))
		for _, agent := range usage.GetAgents() {
			lines = append(lines, fmt.Sprintf("         %s: %d of %d", agent.GetName(), agent.GetRequests(), s.GetLimit().GetRequests()))
		}
		if len(usage.GetAgents()) == 0 {
			lines = append(lines, "         none yet")
		}
	}
	return strings.Join(lines, "\n")
}

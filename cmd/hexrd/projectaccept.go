package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
)

func newProjectAcceptCommand() *cobra.Command {
	var as string
	cmd := &cobra.Command{
		Use: "accept PATH...", Short: "Trust values that a sandboxed program may have stored", Args: cobra.MinimumNArgs(1),
		Long: `Accept the current version of each secret. Until then, a version that a sandboxed program may
have written is no variable outside the sandbox, and imports ignore it.

A variable such as BASH_ENV runs code as you. Stop the program and check each value first.`,
		Example: "  hexrd get LOG_LEVEL\n  hexrd project accept LOG_LEVEL",
		RunE: func(cmd *cobra.Command, paths []string) error {
			ctx := cmd.Context()
			c, err := dialDevAgent(ctx, devConfig(cmd), as)
			if err != nil {
				return err
			}
			defer func() { _ = c.Close() }()
			for _, path := range paths {
				s, err := c.Describe(ctx, path, "")
				if err == nil {
					err = quarantine.Accept(ctx, caller.DevDir(), s)
				}
				if err != nil {
					return fmt.Errorf("%q: %w", path, err)
				}
				if err := outputOf(cmd).one(s, "%s: accepted version %d in %s", s.GetPath(), s.GetVersion(), s.GetScope()); err != nil {
					return err
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&as, "as", "", "accept what TENANT/AGENT[/ROLE] reads (default: this directory's agent)")
	acceptAgentForAs(cmd)
	return cmd
}

// dialDevAgent connects to the dev cluster as an agent, by default the working directory's.
func dialDevAgent(ctx context.Context, cfg caller.Config, id string) (*client.Client, error) {
	if id == "" {
		p, err := caller.CurrentProject(ctx, cfg)
		if err != nil {
			return nil, err
		}
		id = p.Agent
	}
	if caller.AgentOf(id) == "" || strings.Contains(id, ",") {
		return nil, exit.Usagef("--as: use TENANT/AGENT or TENANT/AGENT/ROLE")
	}
	control, err := cfg.FindOrStart(ctx, caller.DevDir())
	if err != nil {
		return nil, err
	}
	return control.Client(ctx, id)
}

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// changes marks a command that changes the secret at its path. It checks the scope before anybody types a value.
func changes(cmd *cobra.Command) *cobra.Command {
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return checkScope(cmd, args[0]) }
	return cmd
}

// checkScope refuses a change that names no scope, if the user probably means a role's or the tenant's secret. Its readers would keep
// the old value. It reports no other failure but an outage: the command's own call does that.
func checkScope(cmd *cobra.Command, path string) error {
	who, err := callerOf(cmd)
	if err != nil || namesScope(cmd) || !who.Configured {
		return err
	}
	var found secretCopies
	err = withClient(cmd, func(ctx context.Context, c *client.Client) (err error) {
		found, err = findCopies(ctx, c, who, path)
		return err
	})
	if exit.Code(err) == exit.Unavailable {
		return err
	}
	var advice []string
	for _, s := range found.meant() {
		owner, flag, by := "tenant", "--tenant", "run"
		name, isRole := strings.CutPrefix(shortScope(s.GetScope()), found.agent+"/")
		if isRole {
			owner, flag = "role", "--scope"
		} else if who.Project == "" {
			by = "a provisioner runs"
		}
		advice = append(advice, fmt.Sprintf("To change that of the %s %s, %s `%s %s %[2]s`", owner, name, by, commandLine(cmd), flag))
	}
	if len(advice) == 0 {
		return nil
	}
	creates := cmd.Name() == "put" || cmd.Name() == "connect" // the others need a secret that exists
	isCallers := func(s *hexrv1.SecretInfo) bool { return s.GetScope() == found.role }
	if creates && !slices.ContainsFunc(found.meant(), isCallers) { // a node refuses a role's put that its own secret would shadow
		advice = append(advice, fmt.Sprintf("For one that the roles of %s share, run `%s --agent %[1]s`", found.agent, commandLine(cmd)))
	}
	return exit.Usagef("%s is in another scope than this command would change, so nothing was changed. %s", path, strings.Join(advice, ". "))
}

// secretCopies are the secrets at one path that belong to an agent, its roles or its tenant.
type secretCopies struct {
	agent string // TENANT/AGENT
	role  string // the scope of the calling role; empty for a provisioner
	all   []*hexrv1.SecretInfo
}

func (c secretCopies) isShared() bool {
	return slices.ContainsFunc(c.all, func(s *hexrv1.SecretInfo) bool { return shortScope(s.GetScope()) == c.agent && !s.GetOnlyBinding() })
}

// meant returns the secrets that a change without a scope may be meant for, and would miss.
func (c secretCopies) meant() []*hexrv1.SecretInfo {
	shared := c.isShared()
	return slices.DeleteFunc(slices.Clone(c.all), func(s *hexrv1.SecretInfo) bool { return !calls.IsLive(s) || shared && s.GetScope() != c.role })
}

// findCopies asks as the dev cluster's provisioner if it can, because an agent cannot list its other roles' secrets.
// It finds none for a provisioner outside a project, which must name a scope anyway.
func findCopies(ctx context.Context, c *client.Client, who caller.Caller, path string) (found secretCopies, _ error) {
	me, err := calls.WhoAmI(ctx, c)
	if found.agent = who.Project; me.GetClass() == "agent" {
		found.agent, found.role = caller.AgentOf(me.GetTakenFor()), me.GetTakenFor()
	}
	if err != nil || found.agent == "" {
		return found, err
	}
	if who.DevDir == "" || devproject.InSandbox() {
		found.all, err = calls.Visible(ctx, c, path)
	} else {
		found.all, err = copiesInDev(ctx, who.DevDir, found.agent, path)
	}
	found.all = slices.DeleteFunc(found.all, func(s *hexrv1.SecretInfo) bool { return s.GetPath() != path })
	return found, err
}

func copiesInDev(ctx context.Context, devDir, agent, prefix string) ([]*hexrv1.SecretInfo, error) {
	tenant, _, _ := strings.Cut(agent, "/")
	c, err := dev.Dial(ctx, devDir, "/hexr/provisioner/"+tenant+"/dev")
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	scope, err := caller.FullScope(ctx, c, agent+"/*")
	if err != nil {
		return nil, err
	}
	return calls.Overlapping(ctx, c, prefix, scope)
}

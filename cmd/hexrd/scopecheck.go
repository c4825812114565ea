package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// changes marks a command that changes the secret at its path. It checks the scope before anybody types a value.
func changes(cmd *cobra.Command) *cobra.Command {
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return checkScope(cmd, args[0]) }
	return cmd
}

// checkScope refuses a change in a project that names no scope, if only a role or the tenant has the path. The user probably means
// that secret, whose readers would keep the old value. Outside a project, a person is a provisioner, and must always name a scope.
func checkScope(cmd *cobra.Command, path string) error {
	if namesScope(cmd) {
		return nil
	}
	who, err := callerOf(cmd)
	if err != nil || who.Project == "" {
		return err
	}
	copies, err := copiesAround(cmd, who.Project, path)
	if errors.Is(err, client.ErrInvalid) { // the command's own call says what is wrong with the path
		return nil
	}
	isOwn := func(s *hexrv1.SecretInfo) bool { return shortScope(s.GetScope()) == who.Project && !s.GetOnlyBinding() }
	if err != nil || slices.ContainsFunc(copies, isOwn) {
		return err
	}
	var advice []string
	for _, s := range slices.DeleteFunc(copies, func(s *hexrv1.SecretInfo) bool { return !calls.IsLive(s) }) {
		owner, flag := "tenant", "--tenant"
		name, isRole := strings.CutPrefix(shortScope(s.GetScope()), who.Project+"/")
		if isRole {
			owner, flag = "role", "--scope"
		}
		advice = append(advice, fmt.Sprintf("The %s %s has one: to change it, run `%s %s %[2]s`", owner, name, commandLine(cmd), flag))
	}
	if len(advice) == 0 {
		return nil
	}
	if cmd.Name() == "put" || cmd.Name() == "connect" { // the others need a secret that exists
		advice = append(advice, fmt.Sprintf("To store another for all roles of %s, run `%s --agent %[1]s`", who.Project, commandLine(cmd)))
	}
	return exit.Usagef("the agent %s has no %s of its own, so nothing was changed. %s", who.Project, path, strings.Join(advice, ". "))
}

// copiesAround returns the secrets at path that belong to an agent, its roles or its tenant. It asks as the project's provisioner,
// because an agent cannot list its roles' secrets.
func copiesAround(cmd *cobra.Command, agent, path string) ([]*hexrv1.SecretInfo, error) {
	cfg, err := callerConfig(cmd)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), caller.FindTimeout)
	defer cancel()
	cfg.Class, cfg.Log = caller.Provisioner, io.Discard
	provisioner, err := caller.Resolve(ctx, cfg)
	if err != nil {
		return nil, err
	}
	c, err := provisioner.Dial(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	scope, err := caller.FullScope(ctx, c, agent+"/*")
	if err != nil {
		return nil, err
	}
	all, err := calls.Overlapping(ctx, c, path, scope)
	return slices.DeleteFunc(all, func(s *hexrv1.SecretInfo) bool { return s.GetPath() != path }), err
}

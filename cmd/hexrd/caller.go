package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
)

// These annotations hold a command's caller.Class, and whether a project applies to it.
const classKey, projectKey = "hexrd-class", "hexrd-project"

// needs declares the class of identity that a command gets in a context or a project.
func needs(class caller.Class, cmd *cobra.Command) *cobra.Command {
	cmd.Annotations = map[string]string{classKey: string(class), projectKey: "true"}
	return cmd
}

// needsExplicit is needs for a command that ignores projects, so the user must name its cluster. A command that declares
// nothing is such a command for operators.
func needsExplicit(class caller.Class, cmd *cobra.Command) *cobra.Command {
	cmd.Annotations = map[string]string{classKey: string(class)}
	return cmd
}

// callerConfig reads what the command line says about cluster and identity.
func callerConfig(cmd *cobra.Command) (caller.Config, error) {
	get := func(name string) string {
		value, _ := cmd.Flags().GetString(name) // not every command has every flag
		return value
	}
	cfg := caller.Config{
		Flags: client.Config{
			Addrs: client.SplitAddrs(get("addr")), Socket: get("socket"), CertFile: get("cert"), KeyFile: get("key"), BundleFile: get("bundle"),
		},
		Secret: caller.Secret{
			Path: cmd.Flags().Arg(0), Scope: get("scope"), Owner: cmp.Or(get("agent"), get("tenant")),
			Provisioned: get("broker") != "" || get("canary") != "",
		},
		Class: cmp.Or(caller.Class(cmd.Annotations[classKey]), caller.Operator), UsesProject: cmd.Annotations[projectKey] != "",
		Log: cmd.ErrOrStderr(), Version: version(), Context: get("context"), AuditedTenant: tenantOfSubject(get("caller")),
	}
	if cmd.Flags().Lookup("tenant") == nil { // its --agent, if any, names no scope
		cfg.Secret.Owner = ""
	}
	cfg.Secret.AllScopes, _ = cmd.Flags().GetBool("all-scopes")
	if cfg.Secret.AllScopes && !namesScope(cmd) { // an agent may not, and an operator must name a tenant
		cfg.Class = caller.Provisioner
	}
	if get("addr") != "" && len(cfg.Flags.Addrs) == 0 { // the client would take HEXR_ADDR, which may be another cluster
		return cfg, exit.Usagef("--addr contains no address: use host:port")
	}
	if cmd.Flags().Changed("timeout") { // by default a call gives up sooner if there is no quorum
		cfg.Flags.Timeout, _ = cmd.Flags().GetDuration("timeout")
	}
	err := chooseAgent(cmd, &cfg)
	return cfg, err
}

type callerKey struct{}

// callerOf returns the command's cluster and identity. The first call resolves them, so a command that works offline, or
// that refuses its arguments, starts no dev cluster.
func callerOf(cmd *cobra.Command) (caller.Caller, error) {
	if who, resolved := cmd.Context().Value(callerKey{}).(caller.Caller); resolved {
		return who, nil
	}
	cfg, err := callerConfig(cmd)
	if err != nil {
		return caller.Caller{}, err
	}
	who, err := caller.Resolve(cmd.Context(), cfg)
	if err == nil {
		cmd.SetContext(context.WithValue(cmd.Context(), callerKey{}, who))
	}
	return who, err
}

// called returns the caller of a command that already has a client.
func called(cmd *cobra.Command) caller.Caller {
	who, _ := cmd.Context().Value(callerKey{}).(caller.Caller)
	return who
}

func projectOf(cmd *cobra.Command) string    { return called(cmd).Project }
func calledDevDir(cmd *cobra.Command) string { return called(cmd).DevDir }

func recorderOf(cmd *cobra.Command) importer.Recorder {
	return importer.Recorder{DevDir: calledDevDir(cmd)}
}

// isConfigured reports whether anything names a cluster. If that is invalid, the command's first call says why.
func isConfigured(cmd *cobra.Command) bool {
	who, err := callerOf(cmd)
	return err != nil || who.Configured
}

func clientConfig(cmd *cobra.Command) (client.Config, error) {
	who, err := callerOf(cmd)
	if err != nil {
		return client.Config{}, err
	}
	return who.ClientConfig()
}

// chosenConfig is clientConfig for commands that dial by themselves. It may wait for the Workload API, and call the cluster.
func chosenConfig(ctx context.Context, cmd *cobra.Command) (client.Config, error) {
	who, err := callerOf(cmd)
	if err == nil {
		who, err = who.Choose(ctx)
	}
	if err != nil {
		return client.Config{}, err
	}
	return who.ClientConfig()
}

func dial(ctx context.Context, cmd *cobra.Command) (*client.Client, error) {
	who, err := callerOf(cmd)
	if err != nil {
		return nil, err
	}
	return who.Dial(ctx)
}

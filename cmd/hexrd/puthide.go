package main

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/presets"
)

// hideKnownKey returns the binding for a known service's key that is new in a project, and else nil. With a binding, the command
// continues as with --broker. It also fills in v.Stored.
func hideKnownKey(cmd *cobra.Command, v *visibility.Variable) (*hexrv1.Binding, error) {
	if visibility.Judge(*v).Preset.Name == "" {
		return nil, nil
	}
	var service presets.Service
	err := withScope(cmd, func(ctx context.Context, c *client.Client, scope string) (err error) {
		service, err = importer.DefaultPreset(ctx, c, calledDevDir(cmd), scope, rewrittenFilesOf(projectOf(cmd)), v)
		return err
	})
	forOthers := namesScope(cmd) && cmd.Flag("agent").Value.String() != projectOf(cmd) // other agents or roles may need to read it
	if err != nil || forOthers || service.Name == "" {
		return nil, err
	}
	if note := service.NoteFor(v.Name, proxyModeOf(cmd).SetsBaseURLs()); note != "" {
		cmd.PrintErrln("hexrd: note:", note)
	}
	cmd.SetContext(context.WithValue(cmd.Context(), callerKey{}, nil)) // --broker needs another identity
	binding, err := targets.ForValue(v.Value, service.Binding(), nil)
	return binding, errors.Join(err, cmd.Flags().Set("broker", service.Name))
}

// proxyModeOf returns the mode of the project in which a command runs.
func proxyModeOf(cmd *cobra.Command) devproject.ProxyMode {
	w, _ := caller.LoadWorkplace() // the command has found its project with it
	return w.ProjectOf(projectOf(cmd)).ProxyMode()
}

// hidingFlags returns the flags of a put that hides a service's key, after a space. They are empty if the service has no name.
func hidingFlags(v visibility.Variable, service presets.Service) (flags string, needsProxy bool) {
	if v.Name = path.Base(v.Name); len(service.Keys) > 0 && !slices.Contains(slices.Concat(service.Keys, service.Aliases), v.Name) {
		v.Name = service.Keys[0] // a run finds a preset's key at any path
	}
	switch {
	case service.Name == "":
		return "", false
	case importer.FitsPreset(v, service):
		return " --broker " + service.Name, service.NeedsProxyIn(v.Name)
	default:
		return " --broker custom --to https://HOST" + targets.PlaceFlag(service.Targets[0]), true
	}
}

// askForBinding refuses a provisioner's put that would store a known service's new key readable. hexrd cannot choose for it, because
// the cluster may have no broker. An agent cannot hide a key, so it has nothing to choose.
func askForBinding(ctx context.Context, cmd *cobra.Command, c *client.Client, v visibility.Variable) error {
	flags, _ := hidingFlags(v, visibility.KnownService(v))
	if flags == "" {
		return nil
	}
	if who, err := calls.WhoAmI(ctx, c); err != nil || who.GetClass() != "provisioner" {
		return err
	}
	return exit.Usagef("every agent in this scope could read %s, so nothing was stored. To hide the key behind a broker, run `%s%s`. "+
		"To let agents read it, run `%[2]s --broker none`", v.Name, commandLine(cmd), flags)
}

// suggestBroker tells whoever has put a known service's key as a readable secret how to hide it.
// It also warns of a binding that looks like a mistake.
func suggestBroker(cmd *cobra.Command, v visibility.Variable, resp *hexrv1.PutResponse) {
	if err := presets.Misdirected(resp.GetBinding(), func(name string) string { return v.File[name] }, os.Getenv); err != nil {
		cmd.PrintErrln("hexrd: warning:", resp.GetPath(), err)
	}
	if warning := visibility.HidingWarning(v.Name, resp.GetBinding()); warning != "" {
		cmd.PrintErrln("hexrd:", warning)
	}
	flags, needsProxy := hidingFlags(v, visibility.Judge(v).Preset)
	if flags == "" || resp.GetBinding() != nil || cmd.Flags().Changed("hide") {
		return
	}
	put := "hexrd put " + resp.GetPath() + flags + repeatFlags(cmd, "as")
	if !strings.HasSuffix(resp.GetScope(), "/agent/"+projectOf(cmd)+"/*") {
		put += " --scope '" + resp.GetScope() + "'" + repeatFlags(cmd, "context")
	}
	how := "run `" + put + "`"
	if projectOf(cmd) == "" {
		how = "a provisioner runs `" + put + "`, or imports a .env with --hide"
	} else if needsProxy && !proxyModeOf(cmd).Proxies() {
		how += ", and start your program with `hexrd run --proxy`"
	}
	cmd.PrintErrf("hexrd: agents can read %s. To hide it, %s\n", resp.GetPath(), how)
}

package main

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/presets"
)

// offerToHide asks whoever has typed a known service's key in a project whether to hide it. If so, it returns the binding, and the
// command continues as with --broker. It also fills in v.Stored.
func offerToHide(cmd *cobra.Command, v *visibility.Variable) (*hexrv1.Binding, error) {
	if visibility.Judge(*v).Preset.Name == "" {
		return nil, nil
	}
	decided := repeatFlags(cmd, "file", "agent", "tenant", "scope") != "" // a script must not wait for an answer
	v.Stored = map[string]string{}
	err := withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		stored := calls.Stored{All: map[string]*hexrv1.SecretInfo{}, Plain: v.Stored}
		for s, err := range c.List(ctx, client.ListOptions{Scope: scope}) {
			if err != nil { // the put reports it
				break
			}
			stored.All[s.GetPath()], v.Stored[s.GetPath()] = s, visibility.Unread
		}
		who, _ := c.WhoAmI(ctx)
		decided = decided || who.GetClass() != "agent" // a provisioner has hidden the key, or made it readable
		stored.Agent = hexrv1.SplitID(who.GetTakenFor())
		_, err := quarantine.Filter(ctx, calledDevDir(cmd), stored)
		return err
	})
	service, terminal := visibility.Judge(*v).Preset, hideTerminalOf(cmd)
	if err != nil || decided || terminal == nil || !fitsPreset(*v, service) {
		return nil, err
	}
	if note := service.NoteFor(v.Name, proxyModeOf(cmd).SetsBaseURLs()); note != "" {
		cmd.PrintErrln("hexrd: note:", note)
	}
	if !terminal.Confirm("Hide " + v.Name + ", so that nobody can read it and it goes only to " + targets.Summary(service.Binding(), " and ") + "? [y/N] ") {
		return nil, nil
	}
	if service.NeedsProxyIn(v.Name) {
		if !proxyModeOf(cmd).Proxies() {
			cmd.PrintErrln("hexrd: runs in this project now use --proxy, which the key needs")
		}
		if err := devproject.RememberProxy(cmd.Context(), calledDevDir(cmd), projectOf(cmd)); err != nil {
			return nil, err
		}
	}
	cmd.SetContext(context.WithValue(cmd.Context(), callerKey{}, nil)) // --broker needs another identity
	binding, err := targets.ForValue(v.Value, service.Binding(), nil)
	return binding, errors.Join(err, cmd.Flags().Set("broker", service.Name))
}

// proxyModeOf returns the mode of the project in which a command runs.
func proxyModeOf(cmd *cobra.Command) devproject.ProxyMode {
	w, _ := caller.LoadWorkplace() // the command has found its project with it
	p, _ := w.Nearest().Of(projectOf(cmd))
	return p.ProxyMode()
}

// fitsPreset reports whether `--broker SERVICE` is right for a variable.
func fitsPreset(v visibility.Variable, service presets.Service) bool {
	named, _ := presets.Of(v.Name)
	return named.IsPublic() && service.Name != "" && presets.Misdirected(service.Binding(), v.Beside, os.Getenv) == nil
}

// suggestBroker tells whoever has put a known service's key as a plain secret how to hide it.
// It also warns of a binding that looks like a mistake.
func suggestBroker(cmd *cobra.Command, v visibility.Variable, resp *hexrv1.PutResponse) {
	if err := presets.Misdirected(resp.GetBinding(), func(name string) string { return v.File[name] }, os.Getenv); err != nil {
		cmd.PrintErrln("hexrd: warning:", resp.GetPath(), err)
	}
	if warning := visibility.HidingWarning(v.Name, resp.GetBinding()); warning != "" {
		cmd.PrintErrln("hexrd:", warning)
	}
	service := visibility.Judge(v).Preset
	if service.Name == "" || resp.GetBinding() != nil {
		return
	}
	fits := fitsPreset(v, service)
	put := "hexrd put " + resp.GetPath() + " --broker " + service.Name
	if !fits {
		put = "hexrd put " + resp.GetPath() + " --broker custom --to https://HOST" + targets.PlaceFlag(service.Targets[0])
	}
	if !strings.HasSuffix(resp.GetScope(), "/agent/"+projectOf(cmd)+"/*") {
		put += " --scope '" + resp.GetScope() + "'" + repeatFlags(cmd, "context")
	}
	how := "run `" + put + "`"
	if projectOf(cmd) == "" {
		how = "a provisioner runs `" + put + "`, or imports a .env with --hide"
	} else if needsProxy := !fits || service.NeedsProxyIn(v.Name); needsProxy && !proxyModeOf(cmd).Proxies() {
		how += ", and start your program with `hexrd run --proxy`"
	}
	cmd.PrintErrf("hexrd: agents can read %s. To hide it, %s\n", resp.GetPath(), how)
}

package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hide"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
)

func newHideCommand() *cobra.Command {
	var as string
	var yes, guessable []string
	var noSandbox bool
	cmd := &cobra.Command{
		Use:   "hide [flags] -- CMD [ARG...]",
		Short: "Watch where a program sends its readable keys, and hide them",
		Long: `Run a program as "hexrd run --proxy" does, and watch where its HTTPS requests carry the
keys that it can still read. When it exits, or after Ctrl-C, hexrd asks for each key and host
whether to hide the key and bind it there. Without a terminal or --yes, it only reports.

The run is real, and hosts get the real keys: use input that you trust. Keep a copy of your
keys, since nothing reveals a hidden one. Watching cannot see whether the program also signs or
verifies with a key. To undo, store the key again with "hexrd put NAME --broker none".

This works only with the dev cluster. The report goes to standard error. The exit status is
CMD's, unless an approved key could not be hidden.`,
		Example: `  hexrd hide -- python agent.py
  hexrd hide --yes ACME_API_KEY=api.acme.com -- pytest`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("specify the program to watch after --")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg := hide.Config{Log: cmd.ErrOrStderr(), Terminal: hideTerminalOf(cmd)}
			for _, text := range yes {
				approval, err := hide.ParseApproval(text)
				if err != nil {
					return exit.WrongUsage(err)
				}
				cfg.Yes = append(cfg.Yes, approval)
			}
			p := caller.Program{Command: args, As: as}
			if noSandbox {
				p.Sandbox.On = new(false)
			}
			return runHide(cmd, cfg, p, guessable)
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.StringArrayVar(&yes, "yes", nil, "hide a key if it is seen going to this host, and ask about no others: NAME=HOST[:PORT]; can be repeated")
	f.StringVar(&as, "as", "", "dev cluster identity to run as, like in 'hexrd run'")
	f.BoolVar(&noSandbox, "no-sandbox", false, "watch the program although its project has a sandbox, which does not apply")
	addGuessableFlag(cmd, &guessable)
	return cmd
}

func runHide(cmd *cobra.Command, cfg hide.Config, p caller.Program, guessable []string) error {
	route, err := upstream.FromShell()
	if err != nil {
		return exit.WrongUsage(err)
	}
	callerCfg, err := callerConfig(cmd)
	if err != nil {
		return err
	}
	who, err := caller.ResolveRun(cmd.Context(), callerCfg, p)
	if err != nil {
		return err
	}
	if who.DevDir == "" {
		return exit.Usagef("hide works only with the dev cluster; elsewhere use `hexrd put --broker` as a provisioner")
	}
	if who.Sandbox != nil {
		return exit.Usagef("hide runs the program outside this project's sandbox: if you trust the project's files, add --no-sandbox")
	}
	cfg.DevDir, cfg.Dial, cfg.Code = who.DevDir, who.Dial, sourcecode.Read(p.Command)
	session, err := hide.Open(cmd.Context(), cfg)
	if err != nil {
		return err
	}
	defer session.Close()
	wanted := program.Config{Proxy: true, Guessable: guessable, Tunnels: func(bound []string) (*broker.Tunnels, error) {
		return broker.NewObservedTunnels(bound, route, session.Observer())
	}}
	prepared, err := openAccess(cmd.Context(), cmd, who.Caller, wanted, nil, p.Command)
	if err != nil {
		return err
	}
	code, err := prepared.RunChild(cmd.Context(), p.Command)
	if err != nil {
		return err
	}
	return exit.With(code, session.Finish(cmd.Context()))
}

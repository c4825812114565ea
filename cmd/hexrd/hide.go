package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hide"
)

func newHideCommand() *cobra.Command {
	var o run.Options
	var yes []string
	var noSandbox bool
	cmd := &cobra.Command{
		Use:   "hide [flags] -- CMD [ARG...]",
		Short: "Watch where a program sends its readable keys, and hide them",
		Long: `Run a program as "hexrd run" does with its proxy, and watch where its HTTPS requests carry the
keys that it can still read. When it exits, or after Ctrl-C, hexrd asks for each key and host
whether to hide the key and bind it there. Without a terminal or --yes, it only reports.

The run is real, and hosts get the real keys: use input that you trust. Watching cannot see
whether the program also signs or verifies with a key. To undo, store the key again with
"hexrd put NAME --broker none". That needs the key, as does adding a host: see docs/leaving.md.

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
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var approvals []hide.Approval
			for _, text := range yes {
				approval, err := hide.ParseApproval(text)
				if err != nil {
					return exit.WrongUsage(err)
				}
				approvals = append(approvals, approval)
			}
			if o.Caller, err = callerConfig(cmd); err != nil {
				return err
			}
			if o.Command = args; noSandbox {
				o.Sandboxed = new(false)
			}
			return exit.With(run.Hide(cmd.Context(), o, approvals, hideTerminalOf(cmd)))
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.StringArrayVar(&yes, "yes", nil, "hide a key if it is seen going to this host, and ask about no others: NAME=HOST[:PORT]; can be repeated")
	f.StringVar(&o.As, "as", "", "dev cluster identity to run as, like in 'hexrd run'")
	f.BoolVar(&noSandbox, "no-sandbox", false, "watch the program although its project has a sandbox, which does not apply")
	addGuessableFlag(cmd, &o.Guessable)
	acceptAgentForAs(cmd)
	return cmd
}

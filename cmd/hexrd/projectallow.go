package main

import (
	"cmp"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run"
)

func newProjectAllowCommand() *cobra.Command {
	var o run.AllowOptions
	cmd := &cobra.Command{
		Use: "allow", Short: "Show or change what this project's sandbox allows", Args: cobra.NoArgs,
		Long: `Add to the flags that this project's sandbox remembers, or remove some. Without flags, show them.
Run it outside the sandbox. A project that remembers no sandbox gets one.

Hosts apply at once to the new connections of running sandboxes. Paths, localhost:PORT and
--publish apply from the next start.`,
		Example: `  hexrd project allow --reach pypi.org,files.pythonhosted.org
  hexrd project allow --write .git --publish 3000
  hexrd project allow --remove --reach pypi.org`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Caller = devConfig(cmd)
			p, err := run.Allow(cmd.Context(), o)
			if err != nil {
				return err
			}
			return outputOf(cmd).one(p, "the sandbox of %s allows %s", hexrv1.Printable(p.Dir), hexrv1.Printable(cmp.Or(p.Sandbox.Flags(), "only the defaults")))
		},
	}
	addSandboxFlags(cmd, &o.Sandbox)
	cmd.Flags().BoolVar(&o.Remove, "remove", false, "take back what the other flags name")
	return cmd
}

func addSandboxFlags(cmd *cobra.Command, s *devproject.Sandbox) {
	f := cmd.Flags()
	f.StringArrayVar(&s.Read, "read", nil, "let the sandbox read this path; can be repeated")
	f.StringArrayVar(&s.Write, "write", nil, "let the sandbox write this path, such as .git; can be repeated")
	f.StringSliceVar(&s.Reach, "reach", nil, "let the sandbox reach HOST[:PORT] or localhost:PORT; comma-separated or repeated")
	f.IntSliceVar(&s.Publish, "publish", nil, "serve this port of the sandbox on loopback; comma-separated or repeated")
}

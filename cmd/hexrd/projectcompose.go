package main

import (
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/compose"
)

func newProjectComposeCommand() *cobra.Command {
	var o compose.Options
	cmd := &cobra.Command{
		Use: "compose [SERVICE...]", Short: "Let the project's Docker Compose services use its hidden keys", Args: cobra.ArbitraryArgs,
		Long: `Write compose.override.yaml, which leads services through the dev cluster. By default, those are
the services with a placeholder in their environment. If you have your own override file or use
-f, write compose.hexrd.yaml instead. Your own files are never changed.

Rootless Docker, Podman and remote engines are not supported. Hidden keys don't work during
builds. Containers get no identity, so they can't call vault.get.`,
		Example: "  hexrd run --import .env -- true\n  hexrd project compose\n  docker compose up -d",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Caller, o.Services = devConfig(cmd), args
			r, err := compose.Write(cmd.Context(), o)
			if err != nil {
				return err
			}
			return outputOf(cmd).one(r, "wrote %s for %s: run `%s`", hexrv1.Printable(r.File), hexrv1.Printable(strings.Join(r.Services, ", ")), r.Command)
		},
	}
	cmd.Flags().StringArrayVarP(&o.Files, "file", "f", nil, "a Compose file, as for docker compose; can be repeated")
	cmd.Flags().BoolVar(&o.Rotate, "rotate", false, rotateFrontUsage)
	return cmd
}

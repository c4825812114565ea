package main

import (
	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/compose"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/lasting"
)

const rotateFrontUsage = "replace the ports, the password and the CA; programs must then be started again"

func newProjectEnvCommand() *cobra.Command {
	var o lasting.Options
	var containers bool
	cmd := &cobra.Command{
		Use: "env", Short: "Write the project's variables to a file for an IDE, direnv or docker run", Args: cobra.NoArgs,
		Long: `Write the variables of "hexrd run" and its proxy to a private file outside the project, and print its
path. A program that loads the file can use the hidden keys whenever the dev cluster runs.
The dev cluster keeps the file current, until "hexrd project forget".`,
		Example: `  set -a; . "$(hexrd project env)"; set +a`,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Caller = devConfig(cmd); containers {
				if o.Bridge, err = compose.Bridge(cmd.Context()); err != nil {
					return err
				}
			}
			front, err := lasting.Ensure(cmd.Context(), o)
			if err != nil {
				return err
			}
			file := front.EnvFile()
			if containers {
				file = front.DockerEnvFile()
				o.Caller.Say("start a container with `%s IMAGE`", compose.RunCommand(front.Dir))
				if names := front.NotInDockerEnvFile(); len(names) > 0 {
					o.Caller.Say("warning: docker reads only short, single lines from the file, so it lacks %s. "+
						"Start that command with `hexrd run --`, and add `-e NAME` for each", notice.ShortList(names))
				}
			}
			return outputOf(cmd).one(map[string]string{"file": file}, "%s", file)
		},
	}
	cmd.Flags().BoolVar(&containers, "containers", false, "write the file for docker run --env-file, and print the other flags that it needs")
	cmd.Flags().BoolVar(&o.Rotate, "rotate", false, rotateFrontUsage)
	return cmd
}

package main

import (
	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
)

// startService is the first step of a command that runs until SIGTERM. From then on, all that the command prints goes
// through the service's queues, including its final error. Call it before callerOf, which keeps the command's standard error.
func startService(cmd *cobra.Command) *process.Service {
	root := cmd.Root()
	service := process.StartService(root.ErrOrStderr())
	root.SetOut(service.Stdout(root.OutOrStdout()))
	root.SetErr(service)
	return service
}

// closeService undoes startService, if the command called it.
func closeService(root *cobra.Command) {
	if service, started := root.ErrOrStderr().(*process.Service); started {
		service.Close()
	}
}

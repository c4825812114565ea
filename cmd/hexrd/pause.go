package main

import "github.com/spf13/cobra"

// newPauseCommand keeps the chart's operator pod running for `kubectl exec`. The image has no other program.
func newPauseCommand() *cobra.Command {
	return &cobra.Command{
		Use: "pause", Short: "Do nothing, until SIGTERM", Hidden: true, Args: cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			ctx, stop := untilSignal(cmd)
			defer stop()
			<-ctx.Done()
		},
	}
}

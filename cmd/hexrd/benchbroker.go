package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/bench"
)

func newBenchBrokerCommand() *cobra.Command {
	var load bench.Load
	var roundTrip time.Duration
	cmd := &cobra.Command{
		Use:   "broker",
		Short: "Compare requests through a broker with direct requests",
		Long: `Compare requests through a broker with the same requests sent directly. The service,
the broker and the agent run in this process and use the "hexrd dev" cluster.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := untilSignal(cmd)
			defer stop()
			if load.Workers < 1 || load.Duration <= 0 || load.WarmUp < 0 || roundTrip < 0 {
				return exit.Usagef("--workers and --duration must be positive, and --warm-up and --round-trip must not be negative")
			}
			cluster, err := find(cmd, caller.DevDir())
			if err != nil {
				return err
			}
			load.Progress = terminal(cmd.ErrOrStderr())
			r, err := bench.MeasureBroker(ctx, cluster, load, roundTrip)
			if err != nil {
				return err
			}
			if o := outputOf(cmd); o.json {
				return o.object(r)
			}
			return bench.ShowBroker(cmd.OutOrStdout(), r)
		},
	}
	f := cmd.Flags()
	f.IntVar(&load.Workers, "workers", 1, "number of concurrent requests")
	f.DurationVar(&load.Duration, "duration", 5*time.Second, "how long to measure each route")
	f.DurationVar(&load.WarmUp, "warm-up", time.Second, "how long to run before measuring")
	f.DurationVar(&roundTrip, "round-trip", 0, "simulated round-trip time to the service, such as 40ms")
	return cmd
}

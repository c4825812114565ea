package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

func newReleaseKVCommand() *cobra.Command {
	var (
		o        options
		released string
	)
	cmd := &cobra.Command{
		Use: "release-kv", Short: "Measure a release and this version in turns, with the loads of the vault table", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows, err := besideRelease(cmd.Context(), o, released, rivals.inTurns)
			if err != nil {
				return err
			}
			return o.write(report{rows: rows, text: fmt.Sprintf(
				"%s. Results are medians of %d rounds of %s.", machineName(), o.rounds, o.duration)})
		},
	}
	o.add(cmd, 3*time.Second)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&released, "released", lastRelease, "the released hexrd")
	return cmd
}

// inTurns leaves each cluster the whole machine, so that the time in which a caller only waits counts too.
func (r rivals) inTurns(ctx context.Context) (rows []row, err error) {
	current, currentErr := r.current.filledKV(ctx)
	released, releasedErr := r.released.filledKV(ctx)
	if err := errors.Join(currentErr, releasedErr); err != nil {
		return nil, err
	}
	for _, l := range kvLoads {
		if err := r.current.alternate(ctx, r.current.loadKV("hexrd", current, l), r.released.loadKV("hexrd", released, l)); err != nil {
			return nil, err
		}
		rows = append(rows, r.row(l.name, "hexrd "+l.name, "/s", 1).atLeast(releaseGoal))
	}
	return rows, nil
}

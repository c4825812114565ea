package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// faults measures what a Go and a Python client see of a damaged disk and of a lost quorum.
type faults struct {
	options
	python       string
	seconds      map[string][]float64 // by the name of the row
	damageErrors int64
	quorumErrors map[string]int64 // by SDK, call and error
}

func newFaultsCommand() *cobra.Command {
	f := faults{seconds: map[string][]float64{}, quorumErrors: map[string]int64{}}
	cmd := &cobra.Command{
		Use: "faults", Short: "Time both clients' calls when the leader's disk is damaged, and when the quorum is lost", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			began := time.Now()
			for round := range f.rounds {
				if err := f.measureRound(cmd.Context()); err != nil {
					return fmt.Errorf("round %d: %w", round+1, err)
				}
			}
			if f.damageErrors > 0 {
				err = fmt.Errorf("%d calls failed while a disk was damaged", f.damageErrors)
			}
			return errors.Join(err, f.write(report{section: "faults", rows: f.rows(), text: fmt.Sprintf(
				"%s. The run took %s, with `--rounds %d`.", machineName(), time.Since(began).Round(time.Second), f.rounds)}))
		},
	}
	f.add(cmd, 0)
	f.addRounds(cmd)
	cmd.Flags().Lookup("duration").Hidden = true // a measurement lasts as long as its calls
	cmd.Flags().StringVar(&f.python, "python", "bin/venv/bin/python", "a Python that has the SDK")
	return cmd
}

// measureRound causes each fault once, on a cluster of its own.
func (f *faults) measureRound(ctx context.Context) error {
	if err := f.damageDisk(ctx); err != nil {
		return fmt.Errorf("damaged disk: %w", err)
	}
	for _, l := range quorumLosses() {
		if err := f.loseQuorum(ctx, l); err != nil {
			return fmt.Errorf("%s: %w", l, err)
		}
	}
	return nil
}

// record adds the time of a client's slowest call to a row.
func (f *faults) record(name string, c *faultClient) {
	f.seconds[name] = append(f.seconds[name], float64(c.saw.Latency.Max)/1e6)
}

func (f *faults) rows() (rows []row) {
	for _, name := range slices.Sorted(maps.Keys(f.seconds)) {
		took := f.seconds[name]
		rows = append(rows, row{Name: name, Value: median(took), Unit: "s", Rounds: took})
	}
	rows = append(rows, row{Name: "errors with a damaged disk", Value: float64(f.damageErrors)}.atMost(0))
	losses := float64(f.rounds * len(quorumLosses()))
	for _, name := range slices.Sorted(maps.Keys(f.quorumErrors)) {
		rows = append(rows, row{Name: "no quorum, " + name, Value: 100 * float64(f.quorumErrors[name]) / losses, Unit: "%"})
	}
	return rows
}

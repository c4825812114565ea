package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// overloadCase is one way to load a cluster that has little CPU. test/bench/RESULTS.md has the method.
type overloadCase struct {
	name       string
	identities int // of the busy tenant, each with its own client
	caller     newCaller
	measure    overloadMeasure
}

// overloadMeasure returns the cells of a row, from "served" to "status".
type overloadMeasure func(context.Context, *overloadRun) (cells string, err error)

// brokerCase needs a broker. Its quiet caller is not another tenant, but one more agent behind that broker.
const brokerCase = "broker"

var overloadCases = []overloadCase{
	{"batch", 48, batchGetter(10), fiveTimes},
	{"grpc", 48, batchGetter(1), fiveTimes},
	{"session", 48, sessionGetter, fiveTimes},
	{"grpc-300", 300, batchGetter(1), fiveTimes},
	{"session-300", 300, sessionGetter, fiveTimes},
	{"python", 48, pythonGetter, fiveTimes},
	{brokerCase, 48, keyUser, fiveTimes},
	{"pause-at-80", 300, sessionGetter, pausedLeader(0.8)},
	{"pause-at-50", 48, sessionGetter, pausedLeader(0.5)},
	{"bursts-batch", 48, batchGetter(10), bursts},
	{"bursts-grpc", 48, batchGetter(1), bursts},
	{"bursts-session", 48, sessionGetter, bursts},
	{"patient-batch", 48, batchGetter(10), patientCallers},
	{"patient-session", 48, sessionGetter, patientCallers},
}

const overloadHeader = `| program | case | capacity | served | served in the last 15 s | recovery | failed: busy tenant | quiet caller | probes | status | elections |
|---|---|---|---|---|---|---|---|---|---|---|`

func fiveTimes(ctx context.Context, r *overloadRun) (string, error) { return r.load(ctx, 5) }

// pausedLeader stops the leader's process for 6 s, from 2 s after the load has begun.
func pausedLeader(timesCapacity float64) overloadMeasure {
	return func(ctx context.Context, r *overloadRun) (string, error) {
		paused := make(chan error, 1)
		go func() { paused <- r.pauseLeader(ctx, leadIn+2*time.Second, 6*time.Second) }()
		cells, err := r.load(ctx, timesCapacity)
		return cells, errors.Join(err, <-paused)
	}
}

// bursts sends four seconds' worth of calls at once, several times.
func bursts(ctx context.Context, r *overloadRun) (string, error) {
	began := time.Now()
	for range r.bursts {
		if err := sleep(ctx, time.Second); err != nil {
			return "", err
		}
		r.busy.burst(ctx, int(4*r.capacity))
	}
	return fmt.Sprintf("| | | %s | | |", r.busy.failuresSince(began)), nil
}

// patientCallers has 500 callers that each wait for their answer.
func patientCallers(ctx context.Context, r *overloadRun) (string, error) {
	began := time.Now()
	served := r.busy.saturate(ctx, 500, r.duration)
	return fmt.Sprintf("%s | | | %s | | |", r.share(served), r.busy.failuresSince(began)), ctx.Err()
}

func newOverloadCommand() *cobra.Command {
	var (
		o      overloadOptions
		names  []string
		rounds int
	)
	cmd := &cobra.Command{
		Use: "overload HEXRD...", Short: "Overload a small cluster of each program, and print a row for each run", Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, programs []string) error {
			cases, err := overloadCasesNamed(names)
			if err != nil {
				return err
			}
			fmt.Printf("%s. Each node has %g cores.\n\n%s\n", machineName(), o.cores, overloadHeader)
			for _, c := range cases {
				for _, program := range slices.Repeat(programs, rounds) {
					cells, err := o.run(cmd.Context(), program, c)
					if err != nil {
						return err
					}
					fmt.Printf("| %s | %s | %s |\n", program, c.name, cells)
				}
			}
			return nil
		},
	}
	for _, c := range overloadCases {
		names = append(names, c.name)
	}
	f := cmd.Flags()
	f.StringSliceVar(&names, "cases", names, "which ones to run")
	f.IntVar(&rounds, "rounds", 1, "runs of each case with each program")
	f.Float64Var(&o.cores, "cores", 0.05, "of each node")
	f.DurationVar(&o.duration, "duration", 25*time.Second, "of each load")
	f.StringVar(&o.python, "python", "python3", "that has the SDK")
	f.IntVar(&o.bursts, "bursts", 7, "in each case of bursts")
	return cmd
}

func overloadCasesNamed(names []string) (cases []overloadCase, _ error) {
	for _, name := range names {
		i := slices.IndexFunc(overloadCases, func(c overloadCase) bool { return c.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no case %q: --help lists them", name)
		}
		cases = append(cases, overloadCases[i])
	}
	return cases, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/bench"
	"github.com/hexrdev/hexrd/test/bench/internal/subprocess"
)

// readAll is the workload that gets every large secret, with a put after each get.
const readAll = "read-all"

// faultWorker is the Go client of the faults table. faultworker.py is the same in Python.
type faultWorker struct{ client *client.Client }

func newFaultWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use: "fault-worker", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			c, err := client.Dial(ctx, client.Config{})
			if err != nil {
				return err
			}
			defer func() { _ = c.Close() }()
			w := faultWorker{c}
			if err := errors.Join(w.put(ctx), w.get(ctx, "k")); err != nil {
				return err
			}
			return subprocess.Obey(ctx, os.Stdin, os.Stdout, "Go", w.run)
		},
	}
}

func (w faultWorker) get(ctx context.Context, path string) error {
	_, err := w.client.Get(ctx, path)
	return err
}

func (w faultWorker) put(ctx context.Context) error {
	_, err := w.client.Put(ctx, "k", []byte("v"), client.PutOptions{})
	return err
}

// run returns a workload's errors, and the time of its slowest call, whether that failed or not.
func (w faultWorker) run(ctx context.Context, o subprocess.Order) (bench.Rate, error) {
	saw := bench.Rate{Errors: map[string]int64{}}
	timed := func(call func() error) {
		began := time.Now()
		if err := call(); err != nil {
			saw.Errors[errorName(err)]++
		}
		saw.Latency.Max = max(saw.Latency.Max, time.Since(began).Microseconds())
	}
	switch o.Workload {
	case bench.Get:
		timed(func() error { return w.get(ctx, "k") })
	case bench.Put:
		timed(func() error { return w.put(ctx) })
	case readAll:
		for i := range damageSecrets {
			timed(func() error { return w.get(ctx, largeSecret(i)) })
			timed(func() error { return w.put(ctx) })
		}
	default:
		return saw, fmt.Errorf("unknown workload %q", o.Workload)
	}
	return saw, nil
}

// errorName leaves out the message of an expected error, which differs from call to call.
func errorName(err error) string {
	var refusal *client.Error
	if errors.Is(err, client.ErrUnavailable) && errors.As(err, &refusal) {
		return "ErrUnavailable " + refusal.Reason
	}
	return err.Error()
}

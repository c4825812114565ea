package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// firstRetry is the pause after a failure at the start, when the cluster may be starting too. It doubles until the work succeeds once.
const firstRetry = 2 * time.Second

// schedule is how often a command does its work: once, or with --every until SIGTERM.
type schedule struct {
	every time.Duration
	check func() error // if set, it runs before the first repetition, and finds mistakes that no retry would fix
}

func (s *schedule) add(cmd *cobra.Command) {
	cmd.Flags().Var(durationFlag{&s.every}, "every", "repeat until SIGTERM, at each multiple of this interval: 10m runs at :00, :10, ...")
}

// run does the work once. With --every it repeats it at each full multiple of that duration, however long the work
// took, so that the timing does not reveal how much there was to do.
func (s *schedule) run(cmd *cobra.Command, failed string, work func(context.Context, *slog.Logger, output) error) error {
	ctx, stop := untilSignal(cmd)
	defer stop()
	if s.every != 0 && s.every < time.Second {
		return exit.Usagef("--every must be at least 1s")
	}
	if s.every == 0 {
		return work(ctx, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)), outputOf(cmd))
	}
	log := startService(cmd).Logger()
	if s.check != nil {
		if err := s.check(); err != nil {
			return err
		}
	}
	defer logOwnExpiry(cmd, log)()
	retry := firstRetry
	for {
		err := work(ctx, log, outputOf(cmd))
		if err == nil {
			retry = s.every
		} else if ctx.Err() == nil {
			log.Error(failed, "error", err)
		}
		pause := min(retry, time.Until(time.Now().Truncate(s.every).Add(s.every)))
		retry = min(2*retry, s.every)
		if !sleep.For(ctx, pause) {
			return nil
		}
	}
}

package run

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/logqueue"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
	"github.com/hexrdev/hexrd/internal/quiet"
)

// newLogQueue returns the log of the process that serves a program. The program's requests and files must not wait for
// whoever reads standard error.
func newLogQueue(stderr io.Writer) *logqueue.Queue {
	return logqueue.New(stderr, func(dropped uint64) error {
		_, err := fmt.Fprintf(stderr, "hexrd: %d of hexrd's lines were dropped here, because their reader was too slow or a write failed\n", dropped)
		return err
	})
}

// prepareWithLog returns prepare with its messages going through log. They appear before the program's first output.
func (o Options) prepareWithLog(log *logqueue.Queue) launch.Prepare {
	o.Caller.Log = log
	return func(ctx context.Context) (launch.Prepared, error) {
		// A container's first process would otherwise exit with the log's reader. The program does not inherit a handler.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
		defer log.Flush()
		return o.prepare(quiet.WithLog(ctx, slog.New(slog.NewTextHandler(log, nil))))
	}
}

// Command hexrd runs nodes of a hexrd cluster, and is its command line.
package main

import (
	"context"
	"log/slog"
	"os"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
	"github.com/hexrdev/hexrd/internal/quiet"
)

func main() {
	quiet.Process(slog.New(slog.DiscardHandler)) // discard libraries' log lines: what matters comes back as errors
	if launch.IsSandboxInit() {
		os.Exit(exit.Report(os.Stderr, exit.With(launch.RunSandboxInit(context.Background()))))
	}
	os.Exit(execute(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

package launch

import (
	"context"
	"os/signal"
)

// RunChild runs a program as a child and serves it, for a command that continues afterwards. Until the program exits, signals
// such as Ctrl-C affect only the program. It returns the program's exit code once Serve has cleaned up.
func (p Prepared) RunChild(ctx context.Context, command []string) (int, error) {
	defer signal.Reset(endingSignals...)
	ctx, exited := context.WithCancel(ctx)
	served := make(chan struct{})
	go func() { defer close(served); p.serve(ctx) }()
	defer func() { exited(); <-served }()
	if p.Sandbox != nil {
		return runSandboxed(ctx, order{Plan: p.Sandbox, Command: command, Env: p.Env})
	}
	return supervise(command, p.Env)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// Exit codes that scripts can use.
const (
	exitFailed = iota + 1
	exitUsage
	exitNotFound
	exitDenied
	exitConflict
	exitUnavailable
	exitUnauthenticated
	exitThrottled
	exitPrecondition

	exitNotExecutable = 126
	exitNoCommand     = 127
)

func usageError(err error) error { return fmt.Errorf("%w: %w", program.ErrUsage, err) }

// exitError makes hexrd exit with that code and print nothing. Either it is a child program's code, or the command has
// already said why.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// exitWith returns err, or else an error that makes hexrd exit with code.
func exitWith(code int, err error) error {
	if err == nil && code != 0 {
		return exitError(code)
	}
	return err
}

// report prints a command's error, if it has a message, and returns its exit code.
func report(stderr io.Writer, err error) int {
	var code exitError
	if err != nil && !errors.As(err, &code) {
		_, _ = fmt.Fprintln(stderr, "hexrd:", err)
	}
	return exitCode(err)
}

func exitCode(err error) int {
	var code exitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, launch.ErrNotExecutable):
		return exitNotExecutable
	case errors.Is(err, launch.ErrNotFound):
		return exitNoCommand
	case errors.Is(err, program.ErrUsage):
		return exitUsage
	case errors.Is(err, client.ErrNotFound):
		return exitNotFound
	case errors.Is(err, client.ErrDenied):
		return exitDenied
	case errors.Is(err, client.ErrConflict):
		return exitConflict
	case errors.Is(err, client.ErrUnavailable), errors.Is(err, unixsocket.ErrNoAnswer), errors.Is(err, context.DeadlineExceeded):
		return exitUnavailable
	case errors.Is(err, client.ErrUnauthenticated):
		return exitUnauthenticated
	case errors.Is(err, client.ErrThrottled):
		return exitThrottled
	case errors.Is(err, client.ErrPrecondition):
		return exitPrecondition
	}
	return exitFailed
}

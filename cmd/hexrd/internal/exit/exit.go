// Package exit turns a command's error into its message and exit code.
package exit

import (
	"context"
	"errors"
	"fmt"
	"io"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// Exit codes that scripts can use.
const (
	Failed = iota + 1
	Usage
	NotFound
	Denied
	Conflict
	Unavailable
	Unauthenticated
	Throttled
	Precondition
)

// ErrUsage marks a command line that asks for something impossible.
var ErrUsage = errors.New("wrong usage")

// POSIX gives these failures the exit codes 127 and 126.
var (
	ErrNoCommand     = errors.New("command not found")
	ErrNotExecutable = errors.New("cannot execute")
)

// Usagef is fmt.Errorf for an ErrUsage.
func Usagef(format string, args ...any) error { return WrongUsage(fmt.Errorf(format, args...)) }

// WrongUsage marks err as an ErrUsage, unless it is one.
func WrongUsage(err error) error {
	if errors.Is(err, ErrUsage) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUsage, err)
}

// Silently makes hexrd exit with that code and print nothing. Either it is a child program's code, or the command has
// already said why.
type Silently int

func (e Silently) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// With returns err, or else an error that makes hexrd exit with code.
func With(code int, err error) error {
	if err == nil && code != 0 {
		return Silently(code)
	}
	return err
}

// errorText matches all of an error but its layout. It may quote a file's name, which must not control the terminal.
var errorText = lazyregexp.New(`[^\n\t]+`)

// Report prints a command's error, if it has a message, and returns its exit code.
func Report(stderr io.Writer, err error) int {
	var code Silently
	if err != nil && !errors.As(err, &code) {
		_, _ = fmt.Fprintln(stderr, "hexrd:", errorText().ReplaceAllStringFunc(err.Error(), hexrv1.Printable))
	}
	return Code(err)
}

// Code returns the exit code for a command's error.
func Code(err error) int {
	var code Silently
	switch {
	case err == nil:
		return 0
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, ErrNotExecutable):
		return 126
	case errors.Is(err, ErrNoCommand):
		return 127
	case errors.Is(err, ErrUsage):
		return Usage
	case errors.Is(err, client.ErrNotFound):
		return NotFound
	case errors.Is(err, client.ErrDenied):
		return Denied
	case errors.Is(err, client.ErrConflict):
		return Conflict
	case errors.Is(err, client.ErrUnavailable), errors.Is(err, unixsocket.ErrNoAnswer), errors.Is(err, context.DeadlineExceeded):
		return Unavailable
	case errors.Is(err, client.ErrUnauthenticated):
		return Unauthenticated
	case errors.Is(err, client.ErrThrottled):
		return Throttled
	case errors.Is(err, client.ErrPrecondition):
		return Precondition
	}
	return Failed
}

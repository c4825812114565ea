package quiet

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/pprof"
	"strings"
)

// maxFrames bounds the stack of a panic that is logged.
const maxFrames = 32

// ErrPanic ends a node: its state may be anything.
var ErrPanic = errors.New("the node has a bug and ends itself: please report the log line before this one")

// Catch returns ErrPanic where do panics. The panic would end the process, and write its value and
// words of memory to standard error: it is logged without them.
func Catch(log *slog.Logger, do func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			log.Error("a part of the node panicked: this is a bug, please report it", Panic(v))
			err = ErrPanic
		}
	}()
	return do()
}

// Panic describes what recover returned, for a log: the value's type, and the
// functions that led there. It is called in the deferred function itself.
func Panic(value any) slog.Attr {
	return slog.Group("panic", slog.String("type", fmt.Sprintf("%T", value)), slog.Any("stack", stack(3)))
}

// stack names functions and lines, and no arguments: the runtime's own traces
// print them as words of memory.
func stack(skip int) []string {
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(skip, pcs)])
	var out []string
	for {
		f, more := frames.Next()
		if f.Function != "" && !strings.HasPrefix(f.Function, "runtime.") {
			out = append(out, fmt.Sprintf("%s:%d", f.Function, f.Line))
		}
		if !more {
			return out
		}
	}
}

// Goroutines writes the stacks of all goroutines, without arguments.
func Goroutines(w io.Writer) error { return pprof.Lookup("goroutine").WriteTo(w, 1) }

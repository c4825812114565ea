package quiet

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"os"

	"github.com/hexrdev/hexrd/internal/fault"
)

// HTTPServer returns the ErrorLog of an http.Server. It logs a recovered panic as an error, with its place but not its value.
// Other lines quote requests and addresses, and are treated as Noise. A nil l logs to standard error.
func HTTPServer(l *slog.Logger) *log.Logger {
	if l == nil {
		l = slog.New(slog.NewTextHandler(os.Stderr, nil))
	}
	return log.New(serverLog{l}, "", 0)
}

type logKey struct{}

// WithLog returns a context that names the process's log, for servers whose configuration has no logger.
func WithLog(ctx context.Context, l *slog.Logger) context.Context {
	return context.WithValue(ctx, logKey{}, l)
}

// LogOf returns the logger that WithLog put into ctx, or nil.
func LogOf(ctx context.Context) *slog.Logger {
	l, _ := ctx.Value(logKey{}).(*slog.Logger)
	return l
}

type serverLog struct{ log *slog.Logger }

// Write is the only way to learn of a panic between two requests, which no handler can recover. net/http calls it from the
// deferred function that recovered, so the stack is still there.
func (s serverLog) Write(line []byte) (int, error) {
	if !bytes.HasPrefix(line, []byte("http: panic serving")) && !bytes.HasPrefix(line, []byte("http2: panic serving")) {
		return Noise(s.log, "http connection error").Write(line)
	}
	s.log.Error("an http server of hexrd panicked: this is a bug, please report it", "stack", stack(3))
	fault.FailTests()
	return len(line), nil
}

// Package quiet logs libraries' messages and panics without the data in them. Libraries quote addresses, URLs and TLS errors,
// which name identities, and a panic's value may be anything. Only these reach the log: which library it was, the severity,
// messages on a list of known constants, and function names.
package quiet

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/grpclog"
)

// Library is the logger that we give to a library. It implements go-spiffe's and Pebble's Logger, and the io.Writer of package
// log. HCLog and GRPC adapt it to the other interfaces. Safe for concurrent use.
type Library struct {
	Log     *slog.Logger
	Message string // of every line; constant
	// The levels at which the library's info, warning and error lines are logged.
	Info, Warn, Error slog.Level
	// Events lists the library's constant messages that may be logged, and Names the arguments that may be logged with them. Both
	// apply to HCLog only.
	Events, Names []string
	// Expected are events that the library logs as errors. Here they count as its warnings.
	Expected []string
}

// Never is a level so low that no logger prints it.
const Never = slog.LevelDebug - 4

// Noise returns a Library that logs at debug level only. Use it for libraries that also return their important failures as
// errors.
func Noise(l *slog.Logger, message string) Library {
	return Library{Log: l, Message: message, Info: Never, Warn: slog.LevelDebug, Error: slog.LevelDebug}
}

func (l Library) say(level slog.Level, class string, attrs ...slog.Attr) {
	l.Log.LogAttrs(context.Background(), level, l.Message, append(attrs, slog.String("class", class))...)
}

func (l Library) Debugf(string, ...any)   {}
func (l Library) Infof(string, ...any)    { l.say(l.Info, "info") }
func (l Library) Warnf(string, ...any)    { l.say(l.Warn, "warning") }
func (l Library) Errorf(string, ...any)   { l.say(l.Error, "error") }
func (l Library) Warningf(string, ...any) { l.say(l.Warn, "warning") }

// Fatalf does not return, as Pebble and gRPC expect.
func (l Library) Fatalf(string, ...any) {
	l.say(slog.LevelError, "fatal")
	panic("hexrd: " + l.Message)
}

// Write takes a line of package log.
func (l Library) Write(line []byte) (int, error) {
	l.say(l.Warn, "warning")
	return len(line), nil
}

// HCLog is for raft and raft-wal.
func (l Library) HCLog() hclog.Logger {
	h := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	h.RegisterSink(&l) // it is a key of a map
	return h
}

// Accept implements hclog.SinkAdapter. Its text passes if it is one of Events, with the
// arguments that are in Names.
func (l Library) Accept(_ string, level hclog.Level, text string, args ...any) {
	attrs := []slog.Attr{slog.String("event", "other")}
	if slices.Contains(l.Events, text) {
		attrs[0].Value = slog.StringValue(text)
		for i := 0; i+1 < len(args); i += 2 {
			if name, ok := args[i].(string); ok && slices.Contains(l.Names, name) {
				attrs = append(attrs, slog.String(name, fmt.Sprint(args[i+1])))
			}
		}
	}
	if slices.Contains(l.Expected, text) {
		level = min(level, hclog.Warn)
	}
	switch level {
	case hclog.Error:
		l.say(l.Error, "error", attrs...)
	case hclog.Warn:
		l.say(l.Warn, "warning", attrs...)
	case hclog.Info:
		l.say(l.Info, "info", attrs...)
	}
}

// GRPC is for gRPC, whose logger is the process's.
func (l Library) GRPC() grpclog.LoggerV2 { return grpcLog{l} }

type grpcLog struct{ Library }

func (g grpcLog) Info(...any)      { g.Infof("") }
func (g grpcLog) Infoln(...any)    { g.Infof("") }
func (g grpcLog) Warning(...any)   { g.Warnf("") }
func (g grpcLog) Warningln(...any) { g.Warnf("") }
func (g grpcLog) Error(...any)     { g.Errorf("") }
func (g grpcLog) Errorln(...any)   { g.Errorf("") }
func (g grpcLog) Fatal(...any)     { g.Fatalf("") }
func (g grpcLog) Fatalln(...any)   { g.Fatalf("") }
func (g grpcLog) V(int) bool       { return false }

// Process redirects the process's global loggers: gRPC's, package log's and hclog's go to l, and slog's default is discarded.
// Call it once, at startup.
func Process(l *slog.Logger) {
	slog.SetDefault(slog.New(slog.DiscardHandler)) // first: it redirects package log
	stray := Noise(l, "a library reports something")
	log.SetFlags(0)
	log.SetOutput(stray)
	hclog.SetDefault(stray.HCLog())
	grpclog.SetLoggerV2(Noise(l, "gRPC reports something").GRPC())
}

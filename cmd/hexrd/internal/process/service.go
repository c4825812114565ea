package process

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/logqueue"
)

// Service is the standard error of a process that serves until it is told to stop. Such a process does not wait for its
// log's reader. It survives SIGPIPE, and also SIGHUP unless it has a terminal.
type Service struct {
	*logqueue.Queue
	stderr    io.Writer
	text      atomic.Bool
	signals   []chan os.Signal
	answering sync.WaitGroup
}

// StartService makes this process a service until Close.
//
// It catches the signals instead of ignoring them, because child programs would inherit an ignored signal.
func StartService(stderr io.Writer) *Service {
	s := &Service{stderr: stderr}
	s.Queue = logqueue.New(stderr, s.reportDropped)
	s.catch(syscall.SIGPIPE) // otherwise Go exits if a write to standard output or error finds no reader
	if !signal.Ignored(syscall.SIGHUP) && !hasTerminal() {
		hangups := s.catch(syscall.SIGHUP)
		s.answering.Go(func() {
			for range hangups {
				s.Logger().Info("SIGHUP is not needed, and changes nothing: hexrd loads renewed certificates by itself, and new settings need a restart")
			}
		})
	}
	return s
}

func (s *Service) catch(sig os.Signal) <-chan os.Signal {
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, sig)
	s.signals = append(s.signals, caught)
	return caught
}

// hasTerminal reports whether this process has a controlling terminal, which sends SIGHUP when it closes.
func hasTerminal() bool {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	_ = terminal.Close()
	return true
}

// UseText changes the format of Logger and of the service's own lines from JSON to text.
func (s *Service) UseText() { s.text.Store(true) }

// Logger returns a logger that writes to the queue.
func (s *Service) Logger() *slog.Logger { return slog.New(s.handler(s.Queue)) }

func (s *Service) handler(w io.Writer) slog.Handler {
	if s.text.Load() {
		return slog.NewTextHandler(w, nil)
	}
	return slog.NewJSONHandler(w, nil)
}

func (s *Service) reportDropped(count uint64) error {
	record := slog.NewRecord(time.Now(), slog.LevelWarn, "log lines were dropped here, because the log's reader was too slow or a write failed", 0)
	record.Add("count", count)
	return s.handler(s.stderr).Handle(context.Background(), record) // a Logger would not return the error
}

// Stdout returns a writer that does not wait for the reader of standard output. Call it at most once.
func (s *Service) Stdout(stdout io.Writer) io.Writer {
	return s.Beside(stdout, func(count uint64) error {
		s.Logger().Warn("lines of standard output were dropped, because its reader was too slow or a write failed", "count", count)
		return nil
	})
}

// Close gives the log's reader a few seconds for the last lines, and restores the signals. Call it once.
func (s *Service) Close() {
	s.Queue.Close()
	for _, caught := range s.signals {
		signal.Stop(caught)
		close(caught)
	}
	s.answering.Wait()
}

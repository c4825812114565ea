package main

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"
)

// endBySignal makes SIGINT and SIGTERM end the process again, even after untilSignal. A read from standard input needs
// that, because a context can't interrupt it.
func endBySignal() { signal.Reset(syscall.SIGINT, syscall.SIGTERM) }

// readHidden reads a line from a terminal without echo. On a signal it turns echo on again before the process ends.
func readHidden(fd int) ([]byte, error) {
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	defer close(signals)
	defer signal.Stop(signals)
	go func() {
		sig, ok := <-signals
		if !ok {
			return
		}
		_ = term.Restore(fd, before)
		endBySignal()
		if self, err := os.FindProcess(os.Getpid()); err == nil {
			_ = self.Signal(sig)
		}
	}()
	return term.ReadPassword(fd)
}

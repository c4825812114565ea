package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/unixsocket"
)

// untilDrained returns the context in which a broker serves. Once signalled has ended, the broker drains, and then that context
// ends. SIGINT ends it at once.
func untilDrained(signalled context.Context, log *slog.Logger, b *broker.Broker, withdraw func()) (_ context.Context, stop func()) {
	ctx, cancel := signal.NotifyContext(context.WithoutCancel(signalled), syscall.SIGINT)
	var draining sync.WaitGroup
	draining.Go(func() {
		defer cancel()
		select {
		case <-signalled.Done():
			log.Info("broker stops once it is idle, or after a minute; SIGINT skips that wait")
			b.Drain(ctx, withdraw)
		case <-ctx.Done():
		}
	})
	return ctx, func() { cancel(); draining.Wait() }
}

// brokerSocket is a listener whose path the next broker may take over.
type brokerSocket struct {
	net.Listener
	withdraw func() // removes the path, unless that has happened
}

func (s brokerSocket) Close() error {
	s.withdraw()
	return s.Listener.Close()
}

// listenForAgents opens a socket that every user of the machine may connect to: agents prove themselves with their tokens.
// It takes the path over from a broker that drains.
func listenForAgents(ctx context.Context, path string) (brokerSocket, error) {
	if !strings.Contains(path, "/") {
		return brokerSocket{}, exit.Usagef("--listen: use the path of a unix socket; for agents on other machines, use --listen-tls")
	}
	if brokerDrains(ctx, path) {
		_ = os.Remove(path) // Listen reports what is left
	}
	l, err := unixsocket.Listen(ctx, path, 0o666)
	if err != nil {
		return brokerSocket{}, err
	}
	own, err := os.Lstat(path)
	if err != nil {
		return brokerSocket{}, errors.Join(err, l.Close())
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	return brokerSocket{l, sync.OnceFunc(func() {
		if now, err := os.Lstat(path); err == nil && os.SameFile(own, now) {
			_ = os.Remove(path)
		}
	})}, nil
}

func brokerDrains(ctx context.Context, socket string) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var hello struct{ Draining bool }
	return unixsocket.Call(ctx, socket, http.MethodGet, "/", nil, &hello) == nil && hello.Draining
}

package bench

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hexrdev/hexrd/internal/sleep"
)

// ServeDistant relays TCP connections to addr as if it were a round trip away. end stops the relay and waits for it.
func ServeDistant(ctx context.Context, addr string, roundTrip time.Duration) (relay string, end func(), err error) {
	if roundTrip == 0 {
		return addr, func() {}, nil
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer near.Close()
				sleep.For(ctx, roundTrip) // the TCP handshake
				far, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
				if err != nil {
					return
				}
				defer context.AfterFunc(ctx, func() { _ = near.Close() })()
				running.Go(func() { copyLate(ctx, near, far, roundTrip/2) })
				copyLate(ctx, far, near, roundTrip/2)
			})
		}
	})
	return l.Addr().String(), func() { cancel(); _ = l.Close(); running.Wait() }, nil
}

// copyLate delivers each packet after a delay, without holding up the next one. At the end it closes to.
func copyLate(ctx context.Context, to, from net.Conn, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	wire := make(chan packet, 64)
	go func() {
		defer close(wire)
		for {
			data := make([]byte, 4096)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			wire <- packet{data[:n], time.Now().Add(delay)}
		}
	}()
	for p := range wire {
		sleep.For(ctx, time.Until(p.due))
		_, _ = to.Write(p.data) // the other direction notices a closed connection
	}
	_ = to.Close()
}

package dev

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// The range ends below the ephemeral ports (Linux: 32768, RFC 6335: 49152), so that no outgoing connection takes the port of
// a node that is down.
const (
	portsFrom = 10000
	portsMany = 22000
)

// Ports gives out loopback addresses, each once until all were given. Any number may ask.
type Ports struct{ next atomic.Uint32 }

// NewPorts begins at a random place: other processes give out ports too.
func NewPorts() *Ports {
	p := &Ports{}
	p.next.Store(rand.Uint32N(portsMany))
	return p
}

// Free returns the next address that nobody listens on.
//
// It connects to find that out. A trial listener could keep the port busy after its Close: a child process that starts
// at that moment holds a copy of the socket until it has loaded its program.
// A silent port is free too: WSL's mirrored networking may never refuse a connection to a closed port.
func (p *Ports) Free(ctx context.Context) (string, error) {
	dialer := net.Dialer{Timeout: time.Second}
	for range portsMany {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(portsFrom+int(p.next.Add(1)%portsMany)))
		conn, err := dialer.DialContext(ctx, "tcp", addr)
		switch {
		case err == nil:
			_ = conn.Close()
		case ctx.Err() != nil:
			return "", fmt.Errorf("find a free port: %w", err)
		case errors.Is(err, syscall.ECONNREFUSED), os.IsTimeout(err):
			return addr, nil
		}
	}
	return "", errors.New("find a free port: all ports on 127.0.0.1 are in use or unreachable")
}

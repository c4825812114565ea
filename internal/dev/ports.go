package dev

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// The range ends below the ephemeral ports (Linux: 32768, RFC 6335: 49152), so that no outgoing connection takes the port of
// a node that is down.
const (
	portsFrom = 10000
	portsMany = 22000
)

// Ports gives out loopback addresses for nodes that may be down for a while. It is safe for concurrent use.
//
// Nobody listens on the port of a node that is down, so the port looks free to other processes. Ports therefore claims each
// one by holding the UDP port with the same number. The claims end when the Ports is collected, or its process exits.
type Ports struct {
	mu     sync.Mutex
	next   int
	claims []net.PacketConn
}

// NewPorts begins at a random place, so that it rarely meets the ports of a stopped dev cluster.
func NewPorts() *Ports { return &Ports{next: rand.IntN(portsMany)} }

// Free claims and returns the next address that nobody has claimed, and nobody listens on.
func (p *Ports) Free(ctx context.Context) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range portsMany {
		p.next = (p.next + 1) % portsMany
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(portsFrom+p.next))
		isBusy := hasListener(ctx, addr)
		if ctx.Err() != nil {
			return "", fmt.Errorf("find a free port: %w", ctx.Err())
		}
		if isBusy {
			continue
		}
		claim, err := (&net.ListenConfig{}).ListenPacket(ctx, "udp", addr)
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("find a free port: %w", err)
		}
		p.claims = append(p.claims, claim)
		return addr, nil
	}
	return "", errors.New("find a free port: all ports on 127.0.0.1 are in use or unreachable")
}

// hasListener connects to find that out. A trial listener could keep the port busy after its Close: a child process that starts
// at that moment holds a copy of the socket until it has loaded its program.
// A silent port is free too: WSL's mirrored networking may never refuse a connection to a closed port.
func hasListener(ctx context.Context, addr string) bool {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", addr)
	if err == nil {
		_ = conn.Close()
	}
	return !errors.Is(err, syscall.ECONNREFUSED) && !os.IsTimeout(err)
}

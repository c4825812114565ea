package raftfix

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// These tests run serially: some free a port and listen on it again, and none waits for long.

// patience bounds a wait that normally takes a moment.
const patience = 30 * time.Second

var silent = slog.New(slog.DiscardHandler)

// tcp is a StreamLayer without TLS.
type tcp struct{ net.Listener }

func (tcp) Dial(_, addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// raftTCP is the same for raft's own transport. It dials an address, or a dialTarget.
type raftTCP struct{ net.Listener }

func (raftTCP) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", string(target[strings.Index(string(target), "@")+1:]), timeout)
}

// loopbackTransport is raft's own over plain TCP.
func loopbackTransport(t *testing.T) *raft.NetworkTransport {
	t.Helper()
	return transportAt(t, "127.0.0.1:0")
}

func transportAt(t *testing.T, addr string) *raft.NetworkTransport {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{Stream: raftTCP{l}, MaxPool: 1, Timeout: patience, Logger: raftLines(silent).HCLog()})
	t.Cleanup(func() { _ = trans.Close() })
	return trans
}

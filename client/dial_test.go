package client_test

import (
	"net"
	"testing"
)

// The silent records outnumber the attempts that a call has time for, so they must not be tried one after the other.
func TestNewClientsGetPastTheRecordsOfDeletedPods(t *testing.T) {
	t.Parallel()
	records := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5", "127.0.0.6", "127.0.0.7", "127.0.0.8"}
	nodes, cfg := startBehindName(t, 1, func() []string { return records })
	_, port, _ := net.SplitHostPort(nodes.Addr())
	for _, ip := range records[1:] {
		silent, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = silent.Close() })
	}
	for range 6 { // each client starts at a random record
		if _, err := nodes.Dial("/agent/acme/bot/main", cfg).WhoAmI(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

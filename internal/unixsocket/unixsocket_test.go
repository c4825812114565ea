package unixsocket

import (
	"net"
	"os"
	"testing"
)

// TestListenReplacesOnlyADeadSocket: a mistyped `hexrd broker --listen` must cost nobody a file, nor a running broker its socket.
func TestListenReplacesOnlyADeadSocket(t *testing.T) {
	t.Chdir(t.TempDir()) // names of sockets have to be short
	if err := os.WriteFile("file", []byte("kept"), 0o600); err != nil {
		t.Fatal(err)
	}
	first, err := Listen(t.Context(), "socket", 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"file", "socket"} {
		if _, err := Listen(t.Context(), path, 0o600); err == nil {
			t.Errorf("it replaces the %s", path)
		}
	}
	first.(*net.UnixListener).SetUnlinkOnClose(false) // as after a kill
	_ = first.Close()
	second, err := Listen(t.Context(), "socket", 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_ = second.Close()
}

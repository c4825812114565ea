// Package unixsocket listens on unix sockets, and speaks HTTP to them.
package unixsocket

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
)

// Listen opens a socket with the given permissions. It replaces a socket that a killed process left behind, and nothing else.
func Listen(ctx context.Context, path string, mode os.FileMode) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil {
		if info.Mode()&os.ModeSocket == 0 {
			return nil, fmt.Errorf("listen on %s: a file that is no socket is in the way", path)
		}
		if Listens(ctx, path) {
			return nil, fmt.Errorf("listen on %s: another process listens there", path)
		}
		if err := os.Remove(path); err != nil {
			return nil, err
		}
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Dial connects to a socket.
func Dial(ctx context.Context, path string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "unix", path)
}

// Listens reports whether a process accepts connections on a socket.
func Listens(ctx context.Context, path string) bool {
	conn, err := Dial(ctx, path)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

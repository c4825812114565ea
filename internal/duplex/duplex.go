// Package duplex connects two streams.
package duplex

import (
	"context"
	"io"
	"sync"
)

// CloseWrite ends one direction of a connection, or both if it can't do less.
func CloseWrite(conn io.Closer) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return conn.Close()
}

// Join copies in both directions until both have ended, one fails, or ctx ends. A program may end its request by closing
// its direction, and still wait for the answer.
func Join(ctx context.Context, a, b io.ReadWriteCloser) {
	closeBoth := func() { _, _ = a.Close(), b.Close() }
	defer closeBoth()
	defer context.AfterFunc(ctx, closeBoth)()
	pass := func(to, from io.ReadWriteCloser) {
		if _, err := io.Copy(to, from); err != nil || CloseWrite(to) != nil {
			closeBoth()
		}
	}
	var back sync.WaitGroup
	back.Go(func() { pass(a, b) })
	pass(b, a)
	back.Wait()
}

package program

import (
	"context"
	"net"
	"os"
	"sync"
)

// lifetime holds what lasts as long as a program runs: the goroutines that work beside it, and its folders.
type lifetime struct {
	ctx   context.Context
	end   context.CancelFunc
	tasks sync.WaitGroup
	busy  bool   // run was called
	dir   string // empty until something needs it
	cas   *caDir // nil until something needs it
}

// newLifetime keeps the values of ctx, but does not end with it.
func newLifetime(ctx context.Context) *lifetime {
	l := &lifetime{}
	l.ctx, l.end = context.WithCancel(context.WithoutCancel(ctx))
	return l
}

// run starts a goroutine, which must return when its context ends.
func (l *lifetime) run(task func(context.Context)) {
	l.busy = true
	l.tasks.Go(func() { task(l.ctx) })
}

// listen opens a loopback port, which closes with the lifetime at the latest.
func (l *lifetime) listen() (net.Listener, error) {
	port, err := (&net.ListenConfig{}).Listen(l.ctx, "tcp", "127.0.0.1:0")
	if err == nil {
		context.AfterFunc(l.ctx, func() { _ = port.Close() })
	}
	return port, err
}

// privateDir returns a folder that only this user enters: in memory where the system has such a place. Many systems remove what
// nobody opened for ten days from /tmp, and programs run for longer.
func (l *lifetime) privateDir() (_ string, err error) {
	for _, parent := range []string{os.Getenv("XDG_RUNTIME_DIR"), "/dev/shm", os.TempDir()} {
		if l.dir == "" && parent != "" {
			l.dir, err = os.MkdirTemp(parent, "hexrd-run-")
		}
	}
	return l.dir, err
}

// certificateDir returns the directory for CA files. Without a usable home directory, as in many containers, it is privateDir.
func (l *lifetime) certificateDir() (_ string, err error) {
	if l.cas == nil {
		if l.cas, err = openCADir(); err != nil {
			return l.privateDir()
		}
	}
	return l.cas.path, nil
}

// close ends the goroutines, waits for them, and removes the folders.
func (l *lifetime) close() {
	l.end()
	l.tasks.Wait()
	if l.cas != nil {
		l.cas.close()
	}
	if l.dir != "" {
		_ = os.RemoveAll(l.dir)
	}
}

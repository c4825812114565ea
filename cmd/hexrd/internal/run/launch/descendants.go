package launch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
)

// mark is a number that a program's descendants inherit. The sidecar is not their ancestor, so it cannot adopt orphans, and a
// daemon leaves its parent, its session and its descriptors behind. A nested run replaces the mark, but its sidecar keeps the
// outer one for as long as it serves. Zero is no mark.
type mark uint64

func newMark() mark { return mark(1<<30 | rand.Uint64N(1<<30)) }

// markEnv also marks a process that a running daemon, such as pm2, starts with the program's environment.
const markEnv = "HEXRD_RUN_MARK"

func (m mark) addTo(env environ.List) []string {
	return env.With(map[string]string{markEnv: fmt.Sprint(m)})
}

// isIn searches an environment in the kernel's format.
func (m mark) isIn(env []byte) bool {
	return bytes.Contains(env, fmt.Appendf(nil, "%s=%d\x00", markEnv, m))
}

// maxListings bounds a search on a machine where processes keep exiting.
const maxListings = 1000

var errExited = errors.New("the process has exited")

// find returns another live process with the mark, or 0. A process that has exited may have left a child that the listing
// missed, so find then lists again.
func (m mark) find() int {
	seen := map[int]bool{os.Getpid(): true}
	for n, again := 0, true; again && n < maxListings; n++ {
		again = false
		for _, pid := range processes() {
			if seen[pid] {
				continue
			}
			seen[pid] = true
			if errors.Is(unix.Kill(pid, 0), unix.EPERM) { // another user could copy the mark
				continue
			}
			marked, err := m.isOn(pid)
			if marked {
				return pid
			}
			again = again || errors.Is(err, errExited)
		}
	}
	return 0
}

// outlast returns a context that ends once the program has exited, and so have all processes with the mark.
func (p Prepared) outlast(program context.Context, m mark) context.Context {
	all, exited := context.WithCancel(context.WithoutCancel(program))
	context.AfterFunc(program, func() { // it lasts no longer than this process, which exits after Run
		defer exited()
		p.Linger()
		for pid := m.find(); pid != 0; pid = m.find() {
			await, err := watchExit(pid)
			if err != nil || release([]int{unix.Stderr}) != nil { // whoever started the program may read that to its end
				return
			}
			await()
		}
	})
	return all
}

// Track marks a child before it starts. The result returns the ID of a process that it has left running, or 0.
func (c *Child) Track() (leftover func() int) {
	m := newMark()
	c.Env = m.apply(c.Env)
	return m.find
}

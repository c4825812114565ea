package lazyfs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// serverEnv is the environment variable that makes Main serve a mount.
const serverEnv = "HEXRD_LAZYFS"

// mountSpec is the value of serverEnv.
type mountSpec struct {
	Dir, Backing string
	Seed         uint64
}

// request is a line of JSON on the server's standard input. The server replies to each on its standard output. Before
// the first request it sends one reply, which says whether mounting succeeded.
type request struct {
	Faults *Faults `json:",omitempty"`
	Forget bool    `json:",omitempty"`
	Tear   bool    `json:",omitempty"`
}

type reply struct {
	Error string `json:",omitempty"`
}

// Main serves a mount and ends the process, in a process that Mount started; in
// any other it does nothing. A program that mounts calls it before all else.
func Main() {
	spec := os.Getenv(serverEnv)
	if spec == "" {
		return
	}
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // it ends when its standard input closes
	go keepRuntimeAwake()
	if err := serve(spec, os.Stdin, os.Stdout); err != nil {
		slog.Error("lazyfs failed", "error", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// keepRuntimeAwake keeps a timer pending until the process exits. When Go 1.26 stops the world, it can miss a goroutine that is
// just entering a system call, such as the read that waits for the next FUSE request. The runtime's monitor thread resolves
// that, but it sleeps until the next timer is due, or for 60 s if there is none.
func keepRuntimeAwake() {
	for {
		time.Sleep(100 * time.Millisecond)
	}
}

// serve mounts, handles the requests from in until that closes, and unmounts.
func serve(spec string, in io.Reader, out io.Writer) (err error) {
	var m mountSpec
	if err := json.Unmarshal([]byte(spec), &m); err != nil {
		return fmt.Errorf("%s: %w", serverEnv, err)
	}
	replies := json.NewEncoder(out)
	f, err := openFilesystem(m.Dir, m.Backing, m.Seed)
	if err != nil {
		return errors.Join(err, replies.Encode(reply{Error: err.Error()}))
	}
	defer func() {
		f.gate.set(Faults{})
		if f.unmount() != nil { // still in use: detach it, so that its present users get errors
			err = errors.Join(err, detach(m.Dir))
		}
	}()
	if err := replies.Encode(reply{}); err != nil {
		return err
	}
	for requests := json.NewDecoder(in); ; {
		var r request
		if err := requests.Decode(&r); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		if err := replies.Encode(f.do(r)); err != nil {
			return err
		}
	}
}

func (f *filesystem) do(r request) reply {
	if r.Faults != nil {
		f.gate.set(*r.Faults)
	}
	if !r.Forget {
		return reply{}
	}
	if err := f.forget(r.Tear); err != nil {
		return reply{Error: err.Error()}
	}
	return reply{}
}

// detach takes a mount out of the tree, also one that is in use or dead.
func detach(dir string) error { return syscall.Unmount(dir, syscall.MNT_DETACH) }

// detachDead removes the mount of a server that was killed.
func detachDead(dir string) {
	if _, err := os.Stat(dir); errors.Is(err, syscall.ENOTCONN) {
		_ = detach(dir)
	}
}

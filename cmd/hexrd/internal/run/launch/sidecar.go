package launch

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/launch/orphan"
)

// A launch has two processes, which both run the same command line up to Run:
//
//	first ─────────── starts, as an orphan ────────> sidecar
//	  │                                                 │ prepares
//	  │<─────────────────── environment ────────────────┤
//	program                                             │ serves the program and its descendants
//
// Because the sidecar is an orphan, the program has no child that it did not start. The sidecar has its own session, so it
// gets no signal from the terminal or the program's process group.

// sidecarEnv tells the sidecar the first process's PID and the descriptor for the reply.
const sidecarEnv = "HEXRD_SIDECAR"

// abandonAfter is how long an unfinished preparation may continue once nobody waits for it.
const abandonAfter = 2 * time.Second

// endingSignals are those that people and service managers send to stop or reload a program.
var endingSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}

// Prepared is what a program needs.
type Prepared struct {
	Child
	// Serve supports the program until ctx ends or nothing is left to do, and then cleans up. It may be nil.
	Serve func(ctx context.Context)
	// Linger, if set, makes a sidecar serve the program's descendants too. It is called when the program exits, and removes
	// what they do not get.
	Linger func()
}

func (p Prepared) serve(ctx context.Context) {
	if p.Serve != nil {
		p.Serve(ctx)
	}
}

// Prepare runs in the sidecar. Until it returns, it can use all descriptors that the first process inherited.
type Prepare func(context.Context) (Prepared, error)

// reply is the sidecar's only message. It is a gob, since JSON would change variables that are not UTF-8.
type reply struct {
	Child
	Mark mark
	Code int // not 0: the preparation failed, and the sidecar has said why
}

// InSidecar reports whether Run started this process. It must then call Run too.
func InSidecar() bool { return os.Getenv(sidecarEnv) != "" }

// Run prepares the program in a sidecar, and then replaces this process with it. If Run returns, this process should exit.
// The code before Run is executed twice, so it must have no side effects.
func Run(ctx context.Context, p Prepare) (code int, err error) {
	if isInit() {
		return p.runAsInit(ctx)
	}
	if !InSidecar() {
		r, err := askSidecar()
		if err != nil || r.Code != 0 {
			return r.Code, err
		}
		if r.Mark != 0 {
			r.Env = r.Mark.apply(r.Env)
		}
		return r.Exec(ctx)
	}
	var first, fd int
	if _, err := fmt.Sscan(os.Getenv(sidecarEnv), &first, &fd); err != nil {
		return 0, fmt.Errorf("%s is reserved for hexrd: unset it", sidecarEnv)
	}
	_ = os.Unsetenv(sidecarEnv)
	unix.CloseOnExec(fd)
	return 0, p.runAsSidecar(ctx, first, os.NewFile(uintptr(fd), "reply"))
}

// runAsInit needs no sidecar, since this process stays.
func (p Prepare) runAsInit(ctx context.Context) (int, error) {
	preparing, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	prepared, err := p.prepare(preparing)
	stop()
	if err != nil {
		return 0, err
	}
	return prepared.RunChild(ctx)
}

// askSidecar starts the sidecar and waits for its reply. Signals keep their default action meanwhile.
func askSidecar() (r reply, err error) {
	var pipe [2]int // not ExtraFiles, which would replace the user's descriptor 3
	if err := unix.Pipe(pipe[:]); err != nil {
		return r, fmt.Errorf("create a pipe to the sidecar: %w", err)
	}
	unix.CloseOnExec(pipe[0])
	replies := os.NewFile(uintptr(pipe[0]), "reply")
	defer func() { _ = replies.Close() }()
	err = orphan.Start(environ.List(os.Environ()).With(map[string]string{sidecarEnv: fmt.Sprint(os.Getpid(), pipe[1])}))
	if err = errors.Join(err, unix.Close(pipe[1])); err != nil {
		return r, fmt.Errorf("start the sidecar: %w", err)
	}
	if err := gob.NewDecoder(replies).Decode(&r); err != nil {
		return r, fmt.Errorf("the sidecar exited before the program started: %w", err)
	}
	return r, nil
}

// runAsSidecar prepares the program and serves it, until the process first and its descendants have exited.
func (p Prepare) runAsSidecar(ctx context.Context, first int, replies *os.File) error {
	// systemd signals all processes of a service, but a program still needs its sidecar while it shuts down.
	signal.Notify(make(chan os.Signal, 1), append([]os.Signal{syscall.SIGPIPE}, endingSignals...)...)
	inherited := inheritedDescriptors()
	awaitExit, err := watchExit(first)
	if err != nil {
		return fmt.Errorf("watch the program's process: %w", err)
	}
	ctx, exited := context.WithCancel(ctx)
	defer exited()
	go func() { awaitExit(); exited() }() // it lasts no longer than this process, which exits after Run

	prepared, err := p.prepare(ctx)
	r := reply{Child: prepared.Child}
	serving := ctx
	if prepared.Linger != nil && prepared.Plan == nil { // a sandbox's processes exit with its program
		r.Mark = newMark()
		serving = prepared.outlast(ctx, r.Mark)
	}
	if err = errors.Join(err, release(inherited)); err != nil {
		if r.Code = 1; ctx.Err() == nil { // after Ctrl-C, the shell has already printed its prompt
			r.Code = exit.Report(os.Stderr, err)
		}
	}
	if errors.Join(gob.NewEncoder(replies).Encode(r), replies.Close()) != nil {
		exited()
	}
	prepared.serve(serving)
	return nil
}

// prepare exits the process if Prepare outlasts ctx, as it does when it opens a named pipe without a writer.
func (p Prepare) prepare(ctx context.Context) (Prepared, error) {
	returned := make(chan struct{})
	defer close(returned)
	defer context.AfterFunc(ctx, func() {
		select {
		case <-returned:
		case <-time.After(abandonAfter):
			os.Exit(1)
		}
	})()
	return p(ctx)
}

// inheritedDescriptors returns those that came from the user's shell, except standard error. Go opens its own with FD_CLOEXEC.
func inheritedDescriptors() []int {
	fds := []int{unix.Stdin, unix.Stdout}
	dir, err := os.Open(descriptorDir)
	if err != nil {
		return fds
	}
	defer func() { _ = dir.Close() }()
	names, _ := dir.Readdirnames(-1)
	for _, name := range names {
		fd, _ := strconv.Atoi(name)
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 && fd > unix.Stderr {
			fds = append(fds, fd)
		}
	}
	return fds
}

// release points descriptors at /dev/null, so that the sidecar keeps no pipe or lock open that the program closes.
func release(fds []int) error {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	for _, fd := range fds {
		err = errors.Join(err, unix.Dup2(int(null.Fd()), fd))
	}
	return errors.Join(err, null.Close())
}

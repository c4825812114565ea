// Package launch starts a program as env(1) does: the program replaces this process. Its exit status, signals, job control
// and descriptors therefore need no forwarding. Whatever must run beside the program runs in a sidecar process.
package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
)

// defaultPath is where execvp(3) searches if PATH is not set.
const defaultPath = "/bin:/usr/bin"

// Child is a program that is ready to start.
type Child struct {
	Command []string
	Env     environ.List
	Plan    *sandbox.Plan // nil: no sandbox
}

// Exec replaces this process with the program. With a sandbox, or as a container's first process, it stays and returns the exit code.
func (c Child) Exec(ctx context.Context) (code int, err error) {
	if c.Plan != nil || isInit() {
		return c.supervise(ctx)
	}
	return 0, search(c.Command, c.Env, syscall.Exec)
}

// search finds a command as execvp(3) does, by calling execute for each candidate. exec.LookPath differs: it reads this
// process's PATH, refuses relative directories there, and does not tell a missing file from one that is not executable.
func search(command, env []string, execute func(file string, argv, env []string) error) error {
	name := command[0]
	var failure error
	for _, file := range candidates(name, env) {
		err := execute(file, command, env)
		if errors.Is(err, syscall.ENOEXEC) { // a script without #!
			err = execute("/bin/sh", append([]string{"/bin/sh", file}, command[1:]...), env)
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ENOTDIR) && file != name:
			if _, err := os.Stat(file); err == nil && failure == nil {
				failure = fmt.Errorf("%q: %w: its interpreter is missing. Check its #! line, also for a Windows line ending", file, exit.ErrNoCommand)
			}
		case errors.Is(err, syscall.EACCES):
			failure = fmt.Errorf("%w %q: %w", exit.ErrNotExecutable, file, err)
		default:
			return fmt.Errorf("%w %q: %w", exit.ErrNotExecutable, file, err)
		}
	}
	if failure != nil {
		return failure
	}
	if variable, _, isAssignment := strings.Cut(name, "="); isAssignment { // the value may be a key
		name = variable + "=..."
	}
	return fmt.Errorf("%q: %w. The command is not run by a shell: use `python agent.py` for a script, and `env NAME=VALUE ...` to set a variable", name, exit.ErrNoCommand)
}

// candidates returns the files that a command's name can mean, in the order of the program's own PATH.
func candidates(name string, env environ.List) (files []string) {
	if name == "" || strings.Contains(name, "/") {
		return []string{name}
	}
	path, set := env.Lookup("PATH")
	if !set {
		path = defaultPath
	}
	for dir := range strings.SplitSeq(path, ":") {
		if dir != "" { // an empty entry is the working directory
			dir += "/"
		}
		files = append(files, dir+name)
	}
	return files
}

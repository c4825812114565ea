// Package launch starts a program as env(1) does: the program replaces this process. Its exit status, signals, job control
// and descriptors therefore need no forwarding. Whatever must run beside the program runs in a sidecar process.
package launch

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// defaultPath is where execvp(3) searches if PATH is not set.
const defaultPath = "/bin:/usr/bin"

// Environment returns this process's environment without HEXR_CONTEXT and the names in unset, and with the NAME=VALUE entries of set.
func Environment(set, unset []string) []string {
	dropped := map[string]bool{dev.ContextEnv: true} // a program must not act as the person who started it
	for _, variable := range slices.Concat(set, unset) {
		dropped[nameOf(variable)] = true
	}
	return append(slices.DeleteFunc(os.Environ(), func(variable string) bool { return dropped[nameOf(variable)] }), set...)
}

func nameOf(variable string) string {
	name, _, _ := strings.Cut(variable, "=")
	return name
}

// Exec replaces this process with a program. It returns only an error, except in a container's first process. That one stays
// (see supervise), and returns the program's exit code.
func Exec(command, env []string) (code int, err error) {
	if isInit() {
		return supervise(command, env)
	}
	return 0, search(command, env, syscall.Exec)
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
func candidates(name string, env []string) (files []string) {
	if name == "" || strings.Contains(name, "/") {
		return []string{name}
	}
	path := defaultPath
	if i := slices.IndexFunc(env, func(variable string) bool { return strings.HasPrefix(variable, "PATH=") }); i >= 0 {
		path = strings.TrimPrefix(env[i], "PATH=")
	}
	for dir := range strings.SplitSeq(path, ":") {
		if dir != "" { // an empty entry is the working directory
			dir += "/"
		}
		files = append(files, dir+name)
	}
	return files
}

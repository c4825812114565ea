// Package orphan starts this program again, in a new session and not as this process's child.
//
// Go cannot fork without exec, so a middle process starts the orphan and exits. It does that in an init function, which spares it
// the initialization of most other packages. Go initializes a package only after its imports, so keep them few.
package orphan

import (
	"os"
	"syscall"
)

// middleArg is the middle process's first argument, between the program's path and the orphan's command line.
const middleArg = "__orphan"

func init() {
	if len(os.Args) > 2 && os.Args[1] == middleArg {
		if _, err := syscall.ForkExec(os.Args[0], os.Args[2:], &syscall.ProcAttr{Env: os.Environ(), Files: []uintptr{0, 1, 2}}); err != nil {
			_, _ = os.Stderr.WriteString("hexrd: " + err.Error() + "\n")
			os.Exit(1)
		}
		os.Exit(0)
	}
}

// Start runs this process's command line with env. The orphan inherits all descriptors without FD_CLOEXEC.
// If the middle process fails, it prints why, and the caller finds those descriptors closed.
func Start(env []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	middle, err := os.StartProcess(self, append([]string{self, middleArg}, os.Args...), &os.ProcAttr{
		Env: env, Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err == nil {
		_, _ = middle.Wait()
	}
	return err
}

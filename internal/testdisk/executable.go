package testdisk

import (
	"os"
	"syscall"
)

// WriteExecutable writes a program that the test can run at once. With os.WriteFile, a child that another test forks meanwhile
// inherits the open file, and the program fails with "text file busy" until that child has called exec (go.dev/issue/22315).
func WriteExecutable(path string, content []byte) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(path, content, 0o755) //nolint:gosec // other users run it
}

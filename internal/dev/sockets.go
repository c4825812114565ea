package dev

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// maxSocketName is what kernels leave for a unix socket's name: macOS less than Linux.
const maxSocketName = 103

// socketPath is where a socket of the directory lies: in it, or where that name
// would be too long in a directory of this user's under the system's temporary
// one, whose name follows from the directory's.
func socketPath(dir, name string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if path := filepath.Join(dir, name); len(path) <= maxSocketName {
		return path, nil
	}
	elsewhere := filepath.Join(os.TempDir(), socketDirName(dir))
	if err := os.Mkdir(elsewhere, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return "", fmt.Errorf("create a directory for sockets: %w", err)
	}
	if err := private(elsewhere); err != nil {
		return "", err
	}
	path := filepath.Join(elsewhere, name)
	if len(path) > maxSocketName {
		return "", fmt.Errorf("the socket's name %s is longer than %d bytes: set TMPDIR to a shorter path", path, maxSocketName)
	}
	return path, nil
}

// socketDirName names the temporary directory for the sockets of the cluster in dir, an absolute path.
func socketDirName(dir string) string { return fmt.Sprintf("hexrd-%d-%s", os.Getuid(), short(dir)) }

// Serves reports whether the address of a Workload API is one of the dev cluster in dir.
func Serves(dir, workloadAPI string) bool {
	dir, err := filepath.Abs(dir)
	in := filepath.Dir(strings.TrimPrefix(workloadAPI, "unix://"))
	return err == nil && (in == dir || filepath.Base(in) == socketDirName(dir))
}

// short stands for a long name in that of a socket.
func short(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:6])
}

// private checks that a directory is this user's alone.
func private(dir string) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || !info.IsDir() || info.Mode().Perm() != 0o700 || int(st.Uid) != os.Getuid() {
		return fmt.Errorf("%s is not a private directory of this user: remove it", dir)
	}
	return nil
}

package membership

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// RestoringFile is in the data directory while a backup is restored there, and after `hexrd restore` was killed.
const RestoringFile = "restore-unfinished"

// IsRestoring reports whether a directory has half of a backup.
func IsRestoring(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, RestoringFile))
	return err == nil
}

// errRestoring is why a waiting node neither begins a cluster nor joins one.
var errRestoring = refusal.New(codes.FailedPrecondition, "RESTORING", "a backup is being restored here, or a cluster converted; if `hexrd restore` or `hexrd convert` was ended, "+
	"run it again. To join a cluster instead, stop this node, empty its data directory and start it")

// isRestored reports that a restore has put a backup here, and has ended. Until then it may still fail, and delete the keyring.
func (w *WaitingNode) isRestored() bool {
	if !w.keys.Exists() { // don't get in the way of a restore that is about to begin
		return false
	}
	lock, err := durable.LockDir(w.local.DataDir)
	if err != nil {
		return false
	}
	defer func() { _ = lock.Close() }()
	return w.keys.Exists()
}

// unlessRestored calls write with the data directory locked. It returns errRestoring instead if a restore has come first, which
// can happen while this node asks others.
func (w *WaitingNode) unlessRestored(write func() error) (err error) {
	lock, err := durable.LockDir(w.local.DataDir)
	if errors.Is(err, durable.ErrLocked) {
		return errRestoring
	}
	if err != nil {
		return fmt.Errorf("lock data directory: %w", err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if IsRestoring(w.local.DataDir) || w.keys.Exists() {
		return errRestoring
	}
	return write()
}

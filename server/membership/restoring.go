package membership

import (
	"errors"
	"os"
	"path/filepath"
)

// RestoringFile is in the data directory while a backup is restored there, and after `hexrd restore` was killed.
const RestoringFile = "restore-unfinished"

// IsRestoring reports whether a directory has half of a backup.
func IsRestoring(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, RestoringFile))
	return err == nil
}

// errRestoring is why a waiting node neither begins a cluster nor joins one.
var errRestoring = errors.New("a backup is being restored here; if `hexrd restore` was ended, run it again. " +
	"To join a cluster instead, stop this node, empty its data directory and start it")

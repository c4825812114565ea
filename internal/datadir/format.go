// Package datadir recognises data directories that this version of hexrd must leave untouched.
package datadir

import (
	"fmt"
	"os"
	"path/filepath"
)

// CheckFormat refuses the data directory of a node of release 8f0e94c. It only reads, and must run before anything opens the
// directory's files, which would look damaged. Later formats are numbered inside the files: see store.CheckFormat.
func CheckFormat(dir string) error {
	// That release wrote this file before its raft log, and no later one writes it.
	if _, err := os.Stat(filepath.Join(dir, "raft", "log-store")); err != nil {
		return nil
	}
	return fmt.Errorf("%s has the data format of hexrd 8f0e94c, which this version cannot open; nothing was changed. "+
		"Stop all nodes, keep their directories and wrapper keys, and run `hexrd convert` with a new --data-dir: see docs/convert.md", dir)
}

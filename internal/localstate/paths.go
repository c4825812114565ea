package localstate

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// DevName names the default dev cluster's directory in Root.
const DevName = "hexrd-dev"

// Root returns the directory of the shared kinds and the default dev cluster. Without a home directory, it is the temporary one.
func Root() (dir string, temporary bool) {
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Clean(state), false
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".local", "state"), false
	}
	return os.TempDir(), true
}

// Path returns the kind's file or directory. A shared kind needs no devDir.
func (k Kind) Path(devDir string) string { return filepath.Join(k.parent(devDir), k.Name) }

func (k Kind) parent(devDir string) string {
	if root, _ := Root(); k.Shared {
		return root
	}
	return devDir
}

// Paths returns the Path of each wanted kind, whether or not it exists.
func Paths(devDir string, wanted func(Kind) bool) (paths []string) {
	for _, k := range Table {
		if wanted(k) {
			paths = append(paths, k.Path(devDir))
		}
	}
	return paths
}

// Existing returns the paths that match the kind's name.
func (k Kind) Existing(devDir string) (paths []string) {
	names, _ := fs.Glob(os.DirFS(k.parent(devDir)), k.Name) // fails only for a bad pattern
	for _, name := range names {
		paths = append(paths, filepath.Join(k.parent(devDir), name))
	}
	return paths
}

// Of returns the subdirectories that the kind has for the project with this directory and agent.
func (k Kind) Of(devDir, dir, agent string) (paths []string) {
	if k.prefix == nil {
		return nil
	}
	entries, _ := os.ReadDir(k.Path(devDir)) // it may not exist
	for _, entry := range entries {
		if entry.IsDir() && strings.HasPrefix(entry.Name(), k.prefix(dir, agent)) {
			paths = append(paths, filepath.Join(k.Path(devDir), entry.Name()))
		}
	}
	return paths
}

// DirName names a project's directory in Sandboxes and Originals.
func DirName(dir string) string {
	return fmt.Sprintf("%.40s-%.8x", filepath.Base(dir), sha256.Sum256([]byte(dir)))
}

func byDirectory(dir, _ string) string { return DirName(dir) }

// FrontName names a project's directory in Fronts.
func FrontName(dir, agent string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(agent+" "+dir)))
}

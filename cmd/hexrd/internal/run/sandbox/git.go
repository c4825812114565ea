package sandbox

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// isRepository also recognizes a bare one, which git uses from any directory inside it.
func isRepository(path string, entry fs.DirEntry) bool {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(path, name))
		return err == nil
	}
	return entry.Name() == ".git" || entry.IsDir() && has("HEAD") && (has("objects") || has("commondir"))
}

// changedRepositories returns the writable repositories that are new since a time, or have new settings or hooks. It includes
// changed directories that it cannot list, and omits mounts, which got their warning at the start.
func (p *Plan) changedRepositories(since time.Time) (found []string) {
	changed := func(path string) bool {
		var stat unix.Stat_t // a program can set the modification time, but not this one
		return unix.Lstat(path, &stat) == nil && time.Unix(stat.Ctim.Unix()).After(since)
	}
	for _, m := range p.Mounts {
		if !m.Writable || filepath.Base(m.Target) == ".git" || m.Source != m.Target {
			continue
		}
		_ = filepath.WalkDir(m.Source, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !isRepository(path, entry) && (!entry.IsDir() || p.mountAt(path) == m) {
				return nil
			}
			parts := []string{path, path + "/config", path + "/commondir"}
			hooks, _ := os.ReadDir(path + "/hooks")
			for _, hook := range hooks {
				parts = append(parts, path+"/hooks/"+hook.Name())
			}
			if p.mountAt(path) == m && slices.ContainsFunc(parts, changed) {
				found = append(found, p.short(path))
			}
			if err != nil || entry.IsDir() && (entry.Name() == ".git" || p.mountAt(path) != m) {
				return fs.SkipDir
			}
			return nil
		})
	}
	return found
}

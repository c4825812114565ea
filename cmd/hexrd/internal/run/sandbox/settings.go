package sandbox

import (
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/dev"
)

// settingsNames are where coding agents and editors find commands to run. Git often ignores them, so no diff shows a change.
var settingsNames = []string{".claude", ".codex", ".gemini", ".mcp.json", ".vscode"}

const (
	settingsDepth = 3       // finds apps/web/.claude
	maxHashed     = 1 << 20 // for a larger file, the time of its last change stands in
)

// snapshot is the state of a project's settings.
type snapshot struct {
	Project, WorkDir string
	Hooks            []string          // git's directories
	Hashes           map[string]string // by absolute path; empty for a directory that can be listed
}

func takeSnapshot(project, workDir string, hooks []string) snapshot {
	s := snapshot{project, workDir, hooks, map[string]string{}}
	for _, dir := range hooks {
		s.add(dir)
	}
	s.search(project, settingsDepth)
	for dir := workDir; dir != project && within(project, dir); dir = filepath.Dir(dir) {
		s.search(dir, 1)
	}
	return s
}

func (s snapshot) search(dir string, depth int) {
	entries, err := os.ReadDir(dir)
	if err != nil { // its files may still open by name
		for _, name := range settingsNames {
			s.add(filepath.Join(dir, name))
		}
		s.addDotenv(filepath.Join(dir, ".env"))
	}
	for _, entry := range entries {
		if name := entry.Name(); slices.Contains(settingsNames, name) {
			s.add(filepath.Join(dir, name))
		} else if entry.IsDir() && depth > 1 && name != ".git" && name != "node_modules" {
			s.search(filepath.Join(dir, name), depth-1)
		} else if isDotenv(name) {
			s.addDotenv(filepath.Join(dir, name))
		}
	}
}

// addDotenv skips a directory, since virtual environments have such names too.
func (s snapshot) addDotenv(path string) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		s.add(path)
	}
}

// add records a file or a tree. It follows the symbolic links that stay in the project.
func (s snapshot) add(path string) {
	info, err := os.Lstat(path)
	if _, seen := s.Hashes[path]; seen || err != nil {
		return
	}
	switch {
	case info.Mode().Type() == os.ModeSymlink:
		text, _ := os.Readlink(path)
		target := dev.RealPath(path)
		if s.Hashes[path] = fmt.Sprintf("link %q %q", text, target); within(s.Project, target) {
			s.add(target)
		}
	case !info.IsDir():
		s.Hashes[path] = fingerprint(path, info)
	case strings.HasSuffix(filepath.Dir(path), "/.claude/worktrees"): // a whole checkout
		s.search(path, 1)
	default:
		entries, err := os.ReadDir(path)
		if s.Hashes[path] = ""; err != nil {
			s.Hashes[path] = fingerprint(path, info)
		}
		for _, entry := range entries {
			s.add(filepath.Join(path, entry.Name()))
		}
	}
}

// fingerprint includes the mode, which can turn a hook on. It never blocks, even if a running program swaps the file for a pipe.
func fingerprint(path string, info os.FileInfo) string {
	if info.Mode().IsRegular() && info.Size() <= maxHashed {
		if f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0); err == nil {
			hash := sha256.New()
			_, err := io.Copy(hash, io.NewSectionReader(f, 0, maxHashed))
			if errors.Join(err, f.Close()) == nil {
				return fmt.Sprintf("%s %x", info.Mode(), hash.Sum(nil))
			}
		}
	}
	var stat unix.Stat_t
	_ = unix.Lstat(path, &stat)
	return fmt.Sprint(info.Mode(), stat.Ino, stat.Ctim)
}

// warning names the files that differ now, if any.
func (s snapshot) warning(when string) []string {
	now := takeSnapshot(s.Project, s.WorkDir, s.Hooks).Hashes
	var changed []string
	for _, path := range distinct(slices.Collect(maps.Keys(s.Hashes)), slices.Collect(maps.Keys(now))) {
		switch name := hexrv1.Printable(strings.TrimPrefix(path, s.Project+"/")); {
		case s.Hashes[path] == now[path]:
		case s.Hashes[path] == "":
			changed = append(changed, name+" (new)")
		case now[path] == "":
			changed = append(changed, name+" (removed)")
		default:
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("warning: settings changed %s: %s. Check them before you use your program, git, a coding agent or an editor outside the sandbox, since they can run commands",
		when, strings.Join(changed, ", "))}
}

// settingsWatch keeps a snapshot in a locked file. If the run is killed, the file stays without its lock.
type settingsWatch struct {
	before snapshot
	file   *os.File
}

func snapshotDir() string { return filepath.Join(stateDir(), "snapshots") }

func watchSettings(project, workDir string, hooks []string) (_ *settingsWatch, err error) {
	w := &settingsWatch{before: takeSnapshot(project, workDir, hooks)}
	if err := os.MkdirAll(snapshotDir(), 0o700); err != nil {
		return nil, err
	}
	if w.file, err = os.CreateTemp(snapshotDir(), ""); err != nil {
		return nil, err
	}
	// It is a gob, since JSON would change names that are not UTF-8.
	if err := errors.Join(unix.Flock(int(w.file.Fd()), unix.LOCK_EX), gob.NewEncoder(w.file).Encode(w.before), w.file.Sync()); err != nil {
		w.Close()
		return nil, fmt.Errorf("record the project's settings: %w", err)
	}
	return w, nil
}

// Close leaves the report to the next start if the user has closed the terminal.
func (w *settingsWatch) Close() {
	if _, err := unix.IoctlGetWinsize(unix.Stderr, unix.TIOCGWINSZ); !errors.Is(err, unix.EIO) {
		_ = os.Remove(w.file.Name())
	}
	_ = w.file.Close()
}

// MissedReports returns, once, the warnings that killed sandboxes could not print about a directory's project.
func MissedReports(dir string) (lines []string) {
	entries, _ := os.ReadDir(snapshotDir())
	for _, entry := range entries {
		f, err := os.Open(filepath.Join(snapshotDir(), entry.Name()))
		if err != nil {
			continue
		}
		var s snapshot
		if gob.NewDecoder(f).Decode(&s) == nil && within(s.Project, dir) && unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			lines = append(lines, s.warning("since an interrupted sandbox started")...)
			_ = os.Remove(f.Name())
		}
		_ = f.Close()
	}
	return distinct(lines)
}

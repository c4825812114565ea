package devproject

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Worktree is a directory with a .git. hexrd reads git's files itself, since starting git would slow every run.
type Worktree struct {
	Root   string
	GitDir string // has its HEAD and index
	Common string // the repository that all its worktrees share
	// Verified means that the repository is in Root, or lists this worktree. Any program can write a .git that points elsewhere.
	Verified bool
}

// WorktreesAround returns the worktrees that contain dir, innermost first.
func WorktreesAround(dir string) (all []Worktree) {
	for ; filepath.IsAbs(dir) && dir != "/"; dir = filepath.Dir(dir) {
		if w, found := worktreeAt(dir); found {
			all = append(all, w)
		}
	}
	return all
}

func worktreeAt(root string) (_ Worktree, found bool) {
	dotGit := filepath.Join(root, ".git")
	info, err := os.Stat(dotGit)
	if err != nil {
		return Worktree{}, false
	}
	if info.IsDir() {
		dir := dev.RealPath(dotGit)
		return Worktree{Root: root, GitDir: dir, Common: dir, Verified: dir == dotGit}, true
	}
	dir := readPointer(dotGit, "gitdir: ")
	if filepath.Base(filepath.Dir(dir)) != "worktrees" { // a submodule
		return Worktree{Root: root, GitDir: dev.RealPath(dir), Common: dev.RealPath(dir)}, dir != ""
	}
	w := Worktree{Root: root, Common: dev.RealPath(filepath.Dir(filepath.Dir(dir)))}
	w.GitDir = filepath.Join(w.Common, "worktrees", filepath.Base(dir))
	w.Verified = exists(filepath.Join(w.Common, "HEAD")) && dev.RealPath(readPointer(filepath.Join(w.GitDir, "gitdir"), "")) == dotGit
	return w, true
}

// readPointer returns the path in one of git's one-line files, or "".
func readPointer(file, prefix string) string {
	text, _ := textfile.ReadRegular(file)
	switch path, ok := strings.CutPrefix(strings.TrimRight(string(text), "\n"), prefix); {
	case !ok || path == "":
		return ""
	case filepath.IsAbs(path):
		return filepath.Clean(path)
	default:
		return filepath.Join(filepath.Dir(file), path)
	}
}

// DotGit returns the path of the file or directory .git.
func (w Worktree) DotGit() string { return filepath.Join(w.Root, ".git") }

// Linked returns the repository's worktrees from `git worktree add` that still exist.
func (w Worktree) Linked() (all []Worktree) {
	entries, _ := os.ReadDir(filepath.Join(w.Common, "worktrees"))
	for _, entry := range entries {
		dir := filepath.Join(w.Common, "worktrees", entry.Name())
		root := filepath.Dir(readPointer(filepath.Join(dir, "gitdir"), ""))
		if other, _ := worktreeAt(root); filepath.IsAbs(root) && other.GitDir == dir {
			all = append(all, other)
		}
	}
	return all
}

// counterpart returns the path in another worktree that corresponds to one in w. Other paths stay as they are.
func (w Worktree) counterpart(path string, other Worktree) string {
	below, err := filepath.Rel(w.Root, path)
	if err != nil || !filepath.IsLocal(below) || strings.HasPrefix(below, ".git/") {
		return path
	}
	return filepath.Join(other.Root, below)
}

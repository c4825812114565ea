package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// DotenvFiles searches dotenvDepth levels of every path, and deeper in the project's repository until it has seen dotenvEntries.
// That keeps the start fast beside a data set or a package cache.
const dotenvDepth, dotenvEntries = 3, 100_000

var notSearched = []string{".git", "node_modules", "site-packages"}

// checkHidden refuses mounts that would defeat the sandbox. homes holds the private homes of all projects.
func (p *Plan) checkHidden(cfg Config, homes string) error {
	if err := p.refuse(p.Home, "your home directory"); err != nil {
		return err
	}
	for _, dir := range cfg.Cluster {
		if err := p.refuseAnyOf(dev.RealPath(dir), "the dev cluster's files"); err != nil {
			return err
		}
	}
	if err := p.refuseAnyOf(dev.RealPath(localstate.Originals.Path("")), "the saved originals of .env files"); err != nil {
		return err
	}
	stdin, _ := os.Stdin.Stat()
	for _, file := range cfg.Imported {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && os.SameFile(info, stdin) {
			return errors.New("the program could read the imported file from its standard input: give --import the file's name instead")
		}
		if _, err := resolve(file, append([]string{p.Project}, cfg.Write...)); err != nil && !errors.Is(err, fs.ErrNotExist) { // a pipe has no path
			return fmt.Errorf("--import: %w", err)
		}
		if _, visible := p.showing(dev.RealPath(file)); visible && !slices.Contains(cfg.Rewritten, file) {
			return fmt.Errorf("the program could read %s in the sandbox: move the file to your home directory, and import it from there. Or add --rewrite", p.short(file))
		}
	}
	if err := p.refuse("/proc/1", "the processes outside"); err != nil {
		return err
	}
	return p.refuse(homes, "the private homes of other projects")
}

// refuseAnyOf fails if the program could see a directory of the host, or a part of it.
func (p *Plan) refuseAnyOf(dir, what string) error {
	for _, m := range p.Mounts {
		if within(dir, m.Source) {
			dir = m.Source
		}
	}
	return p.refuse(dir, what)
}

// refuse fails if the program could see a path of the host.
func (p *Plan) refuse(path, what string) error {
	if m, visible := p.showing(path); visible {
		return fmt.Errorf("the sandbox cannot include %s, which would expose %s: use a narrower project directory, --read or --write", p.short(m.Source), what)
	}
	return nil
}

// checkMountPoints refuses symbolic links on the way to a mount point in the private home. Before version 0.12, bubblewrap
// follows them out of the sandbox.
func (p *Plan) checkMountPoints() error {
	private := p.mountAt(p.Home).Source
	for _, m := range p.Mounts {
		for path := m.Target; within(p.Home, path); path = filepath.Dir(path) {
			point := private + strings.TrimPrefix(path, p.Home)
			if _, err := os.Readlink(point); err == nil {
				return fmt.Errorf("the sandbox's private home has a symbolic link where %s belongs: remove %q", p.short(m.Target), point)
			}
		}
	}
	return nil
}

func isDotenv(name string) bool {
	return strings.HasPrefix(name, ".env") || strings.HasSuffix(name, ".env")
}

// DotenvFiles returns the files named .env* or *.env in the project, the user's skills and the paths that flags added.
func (p *Plan) DotenvFiles() (files []string) {
	repository, seen := cmp.Or(p.worktree().Root, p.Project), 0
	for _, m := range p.Mounts {
		if !m.Chosen && !m.Seeded {
			continue
		}
		_ = filepath.WalkDir(m.Source, func(path string, entry fs.DirEntry, err error) error {
			seen++
			switch name := filepath.Base(path); {
			case err != nil:
			case !entry.IsDir():
				if isDotenv(name) {
					files = append(files, path)
				}
			case slices.Contains(notSearched, name), path == p.Project && path != m.Source: // the project has its own turn
				return fs.SkipDir
			case strings.Count(path[len(m.Source):], "/") < dotenvDepth:
			case !within(repository, path):
				return fs.SkipDir
			case seen > dotenvEntries:
				p.notice("%s has many files, so the search for hidden keys covers only its top %d levels", p.short(m.Source), dotenvDepth)
				return fs.SkipDir
			}
			return nil
		})
	}
	return slices.DeleteFunc(files, func(path string) bool {
		_, visible := p.showing(dev.RealPath(path))
		return !visible
	})
}

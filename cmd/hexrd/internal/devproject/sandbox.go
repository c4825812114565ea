package devproject

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hexrdev/hexrd/internal/shell"
)

// Sandbox holds the flags that widen a project's sandbox. Paths in the project are stored relative to it, so that it can move.
type Sandbox struct {
	Read    []string `json:"read,omitempty"`
	Write   []string `json:"write,omitempty"`
	Reach   []string `json:"reach,omitempty"`
	Publish []int    `json:"publish,omitempty"`
}

// WithSandbox sets Sandbox and NoSandbox in all projects of a directory.
func (ps Projects) WithSandbox(dir string, s *Sandbox, declined bool) Projects {
	for _, p := range ps.At(dir) {
		p.Sandbox, p.NoSandbox = s, declined
		ps = ps.With(p)
	}
	return ps
}

// Widens reports whether s allows more than the default.
func (s Sandbox) Widens() bool { return len(s.Read)+len(s.Write)+len(s.Reach)+len(s.Publish) > 0 }

// Plus allows what either allows.
func (s Sandbox) Plus(other Sandbox) Sandbox {
	return Sandbox{union(s.Read, other.Read), union(s.Write, other.Write), union(s.Reach, other.Reach), union(s.Publish, other.Publish)}
}

func union[T comparable](a, b []T) (all []T) {
	for _, v := range slices.Concat(a, b) {
		if !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// Minus returns the flags that other does not have.
func (s Sandbox) Minus(other Sandbox) Sandbox {
	return Sandbox{without(s.Read, other.Read), without(s.Write, other.Write), without(s.Reach, other.Reach), without(s.Publish, other.Publish)}
}

func without[T comparable](a, b []T) []T {
	return slices.DeleteFunc(slices.Clone(a), func(v T) bool { return slices.Contains(b, v) })
}

// Existing drops the absolute paths that are missing, such as node_modules in a new worktree.
func (s Sandbox) Existing() Sandbox {
	missing := slices.DeleteFunc(slices.Concat(s.Read, s.Write), exists)
	return s.Minus(Sandbox{Read: missing, Write: missing})
}

// Flags returns s as a command line.
func (s Sandbox) Flags() string {
	var words []string
	add := func(flag string, values ...string) {
		for _, value := range values {
			words = append(words, flag, shell.Word(value))
		}
	}
	add("--read", s.Read...)
	add("--write", s.Write...)
	add("--reach", s.Reach...)
	for _, port := range s.Publish {
		add("--publish", strconv.Itoa(port))
	}
	return strings.Join(words, " ")
}

// From makes the paths absolute, starting from dir.
func (s Sandbox) From(dir string) Sandbox {
	return s.mapPaths(func(path string) string {
		if filepath.IsAbs(path) {
			return filepath.Clean(path)
		}
		return filepath.Join(dir, path)
	})
}

// RelativeTo makes the paths in dir relative.
func (s Sandbox) RelativeTo(dir string) Sandbox {
	return s.mapPaths(func(path string) string {
		if below, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(below) {
			return below
		}
		return path
	})
}

func (s Sandbox) mapPaths(change func(string) string) Sandbox {
	s.Read, s.Write = slices.Clone(s.Read), slices.Clone(s.Write)
	for _, paths := range [][]string{s.Read, s.Write} {
		for i, path := range paths {
			paths[i] = change(path)
		}
	}
	return s
}

// SandboxEnv marks a sandbox. It only improves error messages, since the program can unset it.
const SandboxEnv = "HEXR_SANDBOX"

// SandboxLink exists only in a sandbox, and leads to its run's files.
const SandboxLink = "/.hexrd-sandbox"

// InSandbox reports whether this process runs in a sandbox, even if a parent has cleared the environment.
func InSandbox() bool {
	_, err := os.Lstat(SandboxLink)
	return err == nil || os.Getenv(SandboxEnv) != ""
}

// ErrInSandbox explains why a command cannot work in a sandbox.
var ErrInSandbox = errors.New("the sandbox of `hexrd run` hides the dev cluster: run this command outside")

package sandbox

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/dev"
)

var systemDirs = []string{
	"/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/etc", "/opt", "/sys/devices/system/cpu",
	"/nix/store", "/run/current-system", "/home/linuxbrew/.linuxbrew", "/var/lib/ca-certificates",
}

// toolchains are in the home directory. Parents that also hold credentials, such as .cargo, must not be listed.
var toolchains = []string{
	".local/bin", ".local/lib", ".asdf", ".local/share/mise", ".rbenv", ".sdkman/candidates", ".cargo/bin", ".rustup", "go/bin",
	".pyenv", ".local/pipx/venvs", ".local/share/pipx/venvs", ".local/share/uv/python", ".local/share/uv/tools",
	".nvm", ".volta", ".npm-global", ".local/share/fnm", ".bun/bin", ".bun/install/global", ".deno/bin",
	".local/share/claude", ".opencode/bin",
}

// Mount shows a file or directory in the sandbox.
type Mount struct {
	Source, Target string // Source has no symbolic links
	Writable       bool
	Chosen         bool // the project, or named by a flag
	Seeded         bool // the user's instructions for a coding agent
}

// within reports whether path is dir or below it. Both are clean and absolute.
func within(dir, path string) bool {
	return dir == "/" || path == dir || strings.HasPrefix(path, dir+"/")
}

// mount adds m, which replaces an earlier mount with its target.
func (p *Plan) mount(m Mount) {
	p.Mounts = append(slices.DeleteFunc(p.Mounts, func(other Mount) bool { return other.Target == m.Target }), m)
	slices.SortFunc(p.Mounts, func(a, b Mount) int { return cmp.Compare(a.Target, b.Target) })
}

// mountAt returns the mount that holds a path of the sandbox, or the zero Mount.
func (p *Plan) mountAt(path string) Mount {
	for _, m := range slices.Backward(p.Mounts) {
		if within(m.Target, path) {
			return m
		}
	}
	return Mount{}
}

// showing returns the mount through which the program sees a path of the host.
func (p *Plan) showing(path string) (_ Mount, visible bool) {
	for _, m := range p.Mounts {
		if within(m.Source, path) && p.mountAt(filepath.Join(m.Target, strings.TrimPrefix(path, m.Source))) == m {
			return m, true
		}
	}
	return Mount{}, false
}

func (p *Plan) planMounts(flags devproject.Sandbox, privateHome string) error {
	writable := []string{p.Project, privateHome}
	for _, path := range flags.Write {
		writable = append(writable, dev.RealPath(path))
	}
	p.mountTools(writable)
	p.mount(Mount{Source: privateHome, Target: p.Home, Writable: true})
	p.mount(Mount{Source: p.Project, Target: p.Project, Writable: true, Chosen: true})
	guarded := p.guarded()
	for _, path := range guarded {
		if source, err := resolve(path, writable); err == nil && path != p.Project {
			p.mount(Mount{Source: source, Target: path})
		}
	}
	for i, path := range slices.Concat(flags.Read, flags.Write) {
		source, err := resolve(path, writable)
		if err != nil {
			return fmt.Errorf("the sandbox cannot mount %s: %w. If the project remembers that flag, add it to `hexrd project allow --remove`", p.short(path), err)
		}
		m := Mount{Source: source, Target: source, Writable: i >= len(flags.Read), Chosen: true}
		p.mount(m)
		if m.Target = path; !p.leadsThroughLink(path) { // such as ~/.gitconfig, which links into a repository of dotfiles
			p.mount(m)
		}
	}
	p.pinParents()
	p.warnOfWritable(guarded)
	return nil
}

// pinParents makes a mount point of each writable directory above a read-only mount. The program could otherwise rename it, and
// put its own files in that place.
func (p *Plan) pinParents() {
	for _, m := range slices.Clone(p.Mounts) {
		for dir := filepath.Dir(m.Target); !m.Writable && dir != "/"; dir = filepath.Dir(dir) {
			if holder := p.mountAt(dir); holder.Writable && holder.Source == holder.Target && holder.Target != dir {
				p.mount(Mount{Source: dir, Target: dir, Writable: true})
			}
		}
	}
}

// leadsThroughLink reports whether the sandbox has the symbolic link that a path begins with, if any.
func (p *Plan) leadsThroughLink(path string) bool {
	for link := range p.Links {
		if within(link, path) {
			return true
		}
	}
	m := p.mountAt(path)
	return m.Source != "" && m.Target != p.Home
}

// mountTools adds the system directories and toolchains that exist.
func (p *Plan) mountTools(writable []string) {
	for _, dir := range systemDirs {
		switch source, err := filepath.EvalSymlinks(dir); {
		case err != nil:
		case p.mountAt(source).Source != "": // such as /bin, which links to /usr/bin
			p.Links[dir] = source
		default:
			p.mount(Mount{Source: source, Target: dir})
		}
	}
	var tools []string
	for _, name := range toolchains {
		tools = append(tools, filepath.Join(p.Home, name))
	}
	for _, path := range append(tools, os.Getenv("VIRTUAL_ENV"), os.Getenv("CONDA_PREFIX"), p.Hexrd) {
		if source, err := resolve(path, writable); err == nil && filepath.IsAbs(path) && !p.leadsThroughLink(path) {
			p.mount(Mount{Source: source, Target: filepath.Clean(path)})
		}
	}
}

// guarded returns the project's entries from which everyday commands run code outside: .git, and those that hold hexrd or a
// directory of PATH. It returns top-level entries, because the program could rename the parent of a deeper mount.
func (p *Plan) guarded() (paths []string) {
	if _, err := os.Lstat(filepath.Join(p.Project, ".git")); err == nil {
		paths = append(paths, filepath.Join(p.Project, ".git"))
	}
	for _, entry := range append(filepath.SplitList(os.Getenv("PATH")), p.Hexrd) {
		if !filepath.IsAbs(entry) {
			entry = filepath.Join(p.WorkDir, entry)
		}
		for _, path := range []string{entry, dev.RealPath(entry)} {
			if below, err := filepath.Rel(p.Project, path); err == nil && filepath.IsLocal(below) {
				top, _, _ := strings.Cut(below, "/")
				paths = append(paths, filepath.Join(p.Project, top))
			}
		}
	}
	return paths
}

func (p *Plan) warnOfWritable(guarded []string) {
	repository := p.worktree().Common
	if m, _ := p.showing(repository); m.Writable {
		guarded = append(guarded, repository)
	}
	for _, m := range p.Mounts {
		if filepath.Base(m.Target) == ".git" {
			guarded = append(guarded, m.Target)
		}
	}
	for _, path := range guarded {
		switch {
		case !p.mountAt(path).Writable && !slices.ContainsFunc(p.Mounts, func(m Mount) bool { return m.Writable && within(path, m.Target) }):
		case filepath.Base(path) == ".git" || path == repository:
			p.notice("warning: %s is writable, so the program can add hooks and settings that git runs outside the sandbox", p.short(path))
		default:
			p.notice("warning: %s is writable and on PATH, so the program can replace commands that you run outside the sandbox", p.short(path))
		}
	}
}

// resolve is filepath.EvalSymlinks, but refuses links in the writable directories.
func resolve(path string, writable []string) (string, error) {
	const maxLinks = 40
	resolved, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(resolved, rest[0])
		target, err := os.Readlink(next)
		if rest = rest[1:]; err != nil {
			resolved = next
			continue
		}
		if slices.ContainsFunc(writable, func(dir string) bool { return within(dir, next) }) {
			return "", fmt.Errorf("%q is a symbolic link that the program can change: name its target instead", next)
		}
		if links++; links > maxLinks {
			return "", fmt.Errorf("%q has too many symbolic links", path)
		}
		if rest = append(strings.Split(target, "/"), rest...); filepath.IsAbs(target) {
			resolved = "/"
		}
	}
	_, err := os.Lstat(resolved)
	return resolved, err
}

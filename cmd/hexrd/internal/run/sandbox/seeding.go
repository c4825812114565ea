package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox/seed"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// isPrivate reports whether a path below the home is the private home's. With --read or --write, it may be the user's own.
func (p *Plan) isPrivate(path string) bool {
	return p.mountAt(filepath.Join(p.Home, path)).Target == p.Home
}

func (p *Plan) usersPath(path string) string { return seed.Source(p.Home, path, os.Getenv) }

// resolveSetting follows the user's links, such as into a repository of dotfiles, but none that the program can change.
func (p *Plan) resolveSetting(path string) (string, error) {
	var writable []string
	for _, m := range p.Mounts {
		if m.Writable {
			writable = append(writable, m.Source)
		}
	}
	return resolve(path, writable)
}

func (p *Plan) readSetting(path string) ([]byte, error) {
	source, err := p.resolveSetting(path)
	if err != nil {
		return nil, err
	}
	return textfile.ReadRegular(source)
}

// mountInstructions shows the user's instructions, rules and skills, unless a flag shows some of them.
func (p *Plan) mountInstructions() {
	for _, tool := range seed.Tools {
		for path := range strings.FieldsSeq(tool.Shown) {
			target := filepath.Join(p.Home, path)
			source, err := p.resolveSetting(p.usersPath(path))
			if err == nil && p.isPrivate(path) && !slices.ContainsFunc(p.Mounts, func(m Mount) bool { return within(target, m.Target) }) {
				p.mount(Mount{Source: source, Target: target, Seeded: true})
			}
		}
	}
}

// Seed gives the sandbox the user's settings. It names what it omits when that changes, and whenever program is the tool concerned.
// Call it after Connect.
func (p *Plan) Seed(ctx context.Context, program string) error {
	private := p.mountAt(p.Home).Source
	root, err := os.OpenRoot(private)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	p.Vars = map[string]string{"UV_TOOL_DIR": filepath.Join(p.Home, ".local/share/uv/sandbox-tools")} // uvx locks it, and the user's is read-only
	all, err := p.seedGit(ctx)
	if err != nil {
		return err
	}
	home := &seed.Home{Root: root}
	var named []string
	for _, tool := range seed.Tools {
		omitted, err := p.seedTool(home, tool)
		if err != nil {
			return fmt.Errorf("copy your settings to the sandbox: %w. Repair or remove that path in %q", err, private)
		}
		if all = append(all, omitted...); slices.Contains(strings.Fields(tool.Commands), program) {
			named = omitted
		}
	}
	if recordChange(private+".omitted", strings.Join(all, "\n")) {
		named = all
	}
	if len(named) > 0 {
		p.notice("not copied to the sandbox: %s. If a path holds no credentials, show it with --read", strings.Join(named, "; "))
	}
	for _, path := range home.Replaced {
		p.notice("updated the sandbox's ~/%s from your settings, and kept the previous one as ~/%[1]s%s", hexrv1.Printable(path), seed.Backup)
	}
	return p.keepLoginPath()
}

// recordChange stores text in a file, and reports whether the file had another.
func recordChange(file, text string) bool {
	if before, _ := textfile.ReadRegular(file); string(before) == text {
		return false
	}
	_ = os.WriteFile(file, []byte(text), 0o600) // after a failure, the next start reports a change again
	return true
}

// seedTool returns printable descriptions of what the sandbox does not get.
func (p *Plan) seedTool(home *seed.Home, tool seed.Tool) (omitted []string, _ error) {
	for _, file := range p.expand(tool.Files) {
		fields, err := p.seedFile(home, file)
		if err != nil {
			return nil, err
		}
		omitted = append(omitted, p.describeFields(p.usersPath(file.Path), fields)...)
	}
	for path := range strings.FieldsSeq(tool.Shown + " " + tool.Unread) {
		switch info, err := os.Stat(p.usersPath(path)); {
		case err != nil:
		case p.isPrivate(path):
			omitted = append(omitted, p.short(p.usersPath(path)))
		case p.mountAt(filepath.Join(p.Home, path)).Seeded:
			if err := home.MakeRoom(path, info.Mode()&fs.ModeDir); err != nil {
				return nil, err
			}
			if path != tool.Approvals.Dir || !info.IsDir() {
				omitted = append(omitted, p.hiddenLinkTargets(p.usersPath(path))...)
				continue
			}
			files, err := p.seedApprovals(tool.Approvals)
			if err != nil {
				return nil, err
			}
			omitted = append(omitted, files...)
		}
	}
	return append(omitted, p.seedVariables(tool)...), nil
}

// expand replaces each file whose path is a pattern with the user's files that match it.
func (p *Plan) expand(files []seed.File) (all []seed.File) {
	for _, file := range files {
		dir, name := filepath.Split(file.Path)
		names := []string{name}
		if strings.Contains(name, "*") {
			names, _ = fs.Glob(os.DirFS(p.usersPath(dir)), name) // it fails only for a malformed pattern
		}
		for _, name := range names {
			file.Path = dir + name
			all = append(all, file)
		}
	}
	return all
}

// seedApprovals replaces the mount of the user's directory with a cleaned copy.
func (p *Plan) seedApprovals(a seed.Approvals) (omitted []string, _ error) {
	copied := filepath.Join(p.Dir, strings.ReplaceAll(a.Dir, "/", "-"))
	p.mount(Mount{Source: copied, Target: filepath.Join(p.Home, a.Dir)})
	entries, err := os.ReadDir(p.usersPath(a.Dir))
	err = errors.Join(err, os.Mkdir(copied, 0o700))
	for _, entry := range entries {
		file := filepath.Join(p.usersPath(a.Dir), entry.Name())
		text, unusable := p.readSetting(file)
		if unusable != nil {
			omitted = append(omitted, p.short(file))
			continue
		}
		cleaned := a.Clean(string(text))
		if len(cleaned) < len(text) {
			omitted = append(omitted, p.short(file)+" (an approved command)")
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(copied, entry.Name()), []byte(cleaned), 0o600))
	}
	return omitted, err
}

func (p *Plan) describeFields(file string, fields []string) []string {
	if len(fields) == 0 {
		return nil
	}
	return []string{p.short(file) + " (" + hexrv1.Printable(strings.Join(fields, ", ")) + ")"}
}

func (p *Plan) seedFile(home *seed.Home, file seed.File) (omitted []string, _ error) {
	if !p.isPrivate(file.Path) {
		return nil, nil
	}
	selected, unusable := p.selectSettings(file)
	if selected == nil {
		return unusable, nil
	}
	text, err := home.Apply(selected)
	if err != nil || !file.ReadOnly {
		return selected.Omitted, err
	}
	fixed := filepath.Join(p.Dir, strings.ReplaceAll(file.Path, "/", "-"))
	p.mount(Mount{Source: fixed, Target: filepath.Join(p.Home, file.Path)})
	return selected.Omitted, os.WriteFile(fixed, text, 0o600)
}

// selectSettings returns nil if the user has no such file, and also the reason if the file is unusable.
func (p *Plan) selectSettings(file seed.File) (selected *seed.Selection, unusable []string) {
	var text []byte
	var err error
	if file.Fixed == nil {
		text, err = p.readSetting(p.usersPath(file.Path))
	}
	if err == nil {
		selected, err = file.Select(text, p.Project)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		unusable = []string{"all of it: " + err.Error()}
	}
	return selected, unusable
}

// hiddenLinkTargets returns the targets of a directory's links that are outside the sandbox. Skills are often installed as links.
func (p *Plan) hiddenLinkTargets(dir string) (targets []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.Type() != fs.ModeSymlink {
			continue
		}
		target := dev.RealPath(filepath.Join(dir, entry.Name()))
		if _, visible := p.showing(target); !visible {
			targets = append(targets, p.short(target)+" (linked from "+p.short(dir)+")")
		}
	}
	return targets
}

func (p *Plan) seedVariables(tool seed.Tool) (omitted []string) {
	for name := range strings.FieldsSeq(tool.Variables) {
		given := os.Getenv(name)
		if given == "" {
			continue
		}
		if value, ok := seed.Clean(given); !ok {
			omitted = append(omitted, name)
		} else if p.Vars[name] = value; value != given {
			omitted = append(omitted, "the login in "+name)
		}
	}
	return omitted
}

// keepLoginPath extends /etc/profile, which resets PATH on Debian. Outside, the user's own profile adds the toolchains again.
func (p *Plan) keepLoginPath() error {
	system, _ := textfile.ReadRegular("/etc/profile") // without one, nothing is replaced
	profile := filepath.Join(p.Dir, "profile")
	p.replace("/etc/profile", profile)
	const wrapped = "hexrd_path=$PATH\n%s\ncase :$PATH: in *:\"$hexrd_path\":*) ;; *) PATH=${hexrd_path:+$hexrd_path:}$PATH ;; esac\nunset hexrd_path\n"
	return os.WriteFile(profile, fmt.Appendf(nil, wrapped, system), 0o600)
}

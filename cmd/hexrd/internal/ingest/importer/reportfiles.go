package importer

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/localstate"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const gitTimeout = 5 * time.Second

// reportFiles says what became of the imported files, and where their keys still are.
func (p planner) reportFiles(ctx context.Context, plan *Plan, w *rewrite) {
	if !p.inDev() {
		return
	}
	for _, f := range w.files {
		if !f.changes() {
			continue
		}
		moved := w.keys.namesIn(f.before)
		if len(moved) == 0 {
			p.say("updated %s", f.path)
			continue
		}
		p.say("rewrote %s with placeholders, which work only under `hexrd run`. Your dev cluster has the only copy of those keys (docs/leaving.md)", f.path)
		if left := w.keys.namesIn(f.after); len(left) > 0 {
			p.say("warning: %s still holds the key of %s, in a variable that cannot use a placeholder", f.path, notice.ShortList(left))
		}
		if isTracked(ctx, f.path) {
			p.say("warning: git tracks %s, so its history may still hold %s. If you ever committed such a key, replace it at its service",
				f.path, notice.ShortList(moved))
		}
	}
	if len(w.marked) > 0 {
		p.say("commented out, because the program must get them from hexrd: %s", notice.ShortList(w.marked))
	}
	if p.Loader != "" {
		p.say("%s", p.Loader)
	}
	p.sayOtherCopies(w.keys)
	p.sayUnchangedFiles(plan)
	if originals := localstate.Originals.Of("", p.After.Path(), ""); len(originals) > 0 && len(w.files) > 0 {
		p.say("hexrd 0.10.0 saved this project's real keys in %s. hexrd no longer needs them, so you can delete that directory", shell.Word(originals[0]))
	}
}

// namesIn returns the names of the keys that a file's bytes hold.
func (keys movedKeys) namesIn(data []byte) (names []string) {
	text, _ := textfile.Decode(data) // an editor's swap file is binary
	for _, k := range keys {
		if value := []byte(k.value); (bytes.Contains(data, value) || bytes.Contains(text, value)) && !slices.Contains(names, k.name) {
			names = append(names, k.name)
		}
	}
	return names
}

// isTracked reports whether a file is in git's index. The flag keeps a cloned repository's settings from starting a program.
func isTracked(ctx context.Context, file string) bool {
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	absolute, _ := filepath.Abs(file)
	dir, name := filepath.Split(dev.RealPath(absolute))
	if len(devproject.WorktreesAround(filepath.Clean(dir))) == 0 { // on macOS, a missing git would open a dialog
		return false
	}
	return exec.CommandContext(ctx, "git", "-C", dir, "-c", "core.fsmonitor=false", "--literal-pathspecs", "ls-files", "--error-unmatch", "--", name).Run() == nil
}

// sayOtherCopies names the files such as .env.bak that are beside the imported ones, and hold one of the keys.
func (p planner) sayOtherCopies(keys movedKeys) {
	var dirs, imported []string
	for _, path := range p.paths {
		if !isPipe(path) {
			dirs, imported = append(dirs, filepath.Dir(path)), append(imported, p.inProject(path))
		}
	}
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			if len(keys) == 0 || !strings.Contains(strings.ToLower(entry.Name()), "env") || slices.Contains(imported, p.inProject(path)) {
				continue
			}
			data, _ := bounded.ReadFile(path, textfile.MaxSize)
			if names := keys.namesIn(data); len(names) > 0 {
				p.say("warning: %s still holds %s, and the program can read it there. Delete that file, or those lines", path, notice.ShortList(names))
			}
		}
	}
}

func isPipe(path string) bool {
	info, err := os.Stat(path)
	return err != nil || !info.Mode().IsRegular() || strings.HasPrefix(path, "/dev/")
}

// sayUnchangedFiles says what to do with the files that the import has not rewritten.
func (p planner) sayUnchangedFiles(plan *Plan) {
	files := slices.DeleteFunc(slices.Clone(p.paths), func(file string) bool {
		return isPipe(file) || slices.ContainsFunc(p.Rewritten, func(other string) bool { return p.inProject(other) == p.inProject(file) })
	})
	if p.Sandboxed || len(files) == 0 {
		return
	}
	if p.hasPlaceholders() && !slices.ContainsFunc(plan.Entries, (*Entry).bringsKey) {
		p.say("the placeholders in %s stay. To get the keys back, see docs/leaving.md", strings.Join(files, " and "))
		return
	}
	p.say("%s is unchanged, and the program can read it there. hexrd sets all its variables, so move it to a safe place", strings.Join(files, " and "))
}

package lasting

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hooks"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/internal/bounded"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// hostVariables are those of `hexrd run --proxy`, without an identity. Under direnv, that would apply to hexrd's own commands too.
func (f *front) hostVariables(e program.Env) map[string]string {
	vars := f.access.Listed(e)
	loaded := hooks.Load(environ.List{"PYTHONPATH=" + f.PythonPath, "NODE_OPTIONS=" + f.NodeOptions}.With(vars), nil)
	for _, name := range []string{"PYTHONPATH", "NODE_OPTIONS"} {
		if value := loaded.Get(name); value != "" {
			vars[name] = value
		}
	}
	var misread []string
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if onlyForShells(vars[name]) {
			misread = append(misread, name)
		}
	}
	if len(misread) > 0 {
		f.access.Say("warning: an IDE or a dotenv library may misread the special characters in %s, so load the file with a shell", notice.ShortList(misread))
	}
	f.sayReadable("the file holds", vars)
	return vars
}

func (f *front) sayReadable(subject string, vars map[string]string) {
	stored := f.access.Readable()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(stored)), func(name string) bool { return vars[name] == "" || vars[name] != stored[name] })
	if len(names) > 0 {
		f.access.Say("%s the readable values of %s", subject, notice.ShortList(names))
	}
}

// CommentedOut returns the variables that an import has commented out in the files of the working directory's project.
func CommentedOut() (names []string) {
	w, err := caller.LoadWorkplace()
	if err != nil {
		return nil // Ensure reports it
	}
	for _, p := range w.Nearest() {
		for _, file := range p.Rewritten {
			text, _ := textfile.ReadRegular(filepath.Join(p.Path(), file)) // the user may have removed it
			names = append(names, dotenv.CommentedOut(text)...)
		}
	}
	return names
}

func (s state) isCommentedOut(name string) bool {
	return slices.Contains(strings.Fields(s.CommentedOut), name)
}

// containerVariables omit the readable values that .env still has, since the Compose file decides which service gets which.
func (f *front) containerVariables(e program.Env) map[string]string {
	vars := map[string]string{}
	for name, value := range e.Vars {
		if f.isCommentedOut(name) || value != f.access.Readable()[name] && name != egress.SavedEnv && name != "GODEBUG" { // those two are for this machine
			vars[name] = strings.ReplaceAll(value, f.dir.Public(), MountPoint)
		}
	}
	if f.Proxy == devproject.ProxyOnly {
		maps.Copy(vars, baseURLsOfKeys(e.Vars, f.access.Readable()))
	}
	direct := "127.0.0.1,localhost," + BridgeHost
	vars["NO_PROXY"], vars["no_proxy"], vars["NODE_USE_ENV_PROXY"] = direct, direct, "1"
	f.sayReadable("containers get", vars)
	return vars
}

// baseURLsOfKeys returns the URLs of gateways, without which the placeholders among vars would go to the public services.
func baseURLsOfKeys(vars, readable map[string]string) map[string]string {
	urls := map[string]string{}
	for key, value := range vars {
		preset, _ := presets.Of(key)
		for _, name := range preset.Base.Variables {
			if readable[name] != "" && targets.IsPlaceholder(value) {
				urls[name] = readable[name]
			}
		}
	}
	return urls
}

func (f *front) writeFiles() error {
	var raw []byte
	for _, name := range slices.Sorted(maps.Keys(f.vars)) {
		if fitsDockerEnvFile(name, f.vars[name]) {
			raw = fmt.Appendf(raw, "%s=%s\n", name, f.vars[name])
		}
	}
	if f.Containers {
		if err := errors.Join(publish(f.dir.Public()), replace(f.dir.DockerEnvFile(), raw),
			replace(f.dir.CommentedOutFile(), quoted(f.vars, f.isCommentedOut)), Front{Dir: f.dir, Vars: f.vars, bound: f.bound}.updateFragments()); err != nil {
			return err
		}
	}
	return replace(f.dir.EnvFile(), quoted(f.vars, func(string) bool { return true }))
}

// quoted returns an env file with the wanted variables.
func quoted(vars map[string]string, wanted func(name string) bool) (text []byte) {
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if wanted(name) {
			text = fmt.Appendf(text, "%s=%s\n", name, quote(vars[name]))
		}
	}
	return text
}

// fitsDockerEnvFile reports whether docker, which scans lines of UTF-8 and has no quotes, would read a value unchanged.
func fitsDockerEnvFile(name, value string) bool {
	line := name + "=" + value
	return !strings.Contains(line, "\n") && !strings.HasSuffix(line, "\r") && utf8.ValidString(line) && len(line) < bufio.MaxScanTokenSize
}

// NotInDockerEnvFile returns the names of the variables that DockerEnvFile cannot hold.
func (f Front) NotInDockerEnvFile() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.Vars)), func(name string) bool { return fitsDockerEnvFile(name, f.Vars[name]) })
}

// replace leaves an unchanged file alone, because direnv reloads whenever it is written.
func replace(file string, text []byte) error {
	if before, err := bounded.ReadFile(file, bounded.StateFile); err == nil && bytes.Equal(before, text) {
		return nil
	}
	return durable.WriteFile(file, text)
}

// quote is exact for shells. It prefers single quotes, on which dotenv libraries agree with them.
func quote(value string) string {
	if !strings.ContainsAny(value, `'\`) {
		return "'" + value + "'"
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(value) + `"`
}

// onlyForShells reports whether python-dotenv would read another value from quote's result.
func onlyForShells(value string) bool {
	return strings.Contains(value, "${") || quote(value)[0] == '"' && strings.ContainsAny(value, "$`")
}

// publish lets any user of a container read a directory. Its parents keep out this machine's other users.
func publish(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			return root.Chmod(name, 0o755)
		}
		return root.Chmod(name, 0o644)
	})
}

package compose

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// header marks the files that hexrd may replace.
const header = "# Written by `hexrd project compose`, which replaces any edits. It has this machine's paths, so don't commit it.\n"

// Compose's default names, in its order of preference.
var (
	baseNames     = []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}
	overrideNames = []string{"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"}
)

// files are a project's Compose files.
type files struct {
	users []string
	ours  string
	stale string   // an earlier one of ours, which Compose would load instead of the user's override file
	named []string // what Compose needs after -f; nil if it finds all by itself
}

// findFiles takes the user's files from -f, COMPOSE_FILE, or the nearest directory that has one.
func findFiles(given []string) (files, error) {
	if list := os.Getenv("COMPOSE_FILE"); len(given) == 0 && list != "" {
		given = strings.Split(list, cmp.Or(os.Getenv("COMPOSE_PATH_SEPARATOR"), ":"))
	}
	users := slices.DeleteFunc(slices.Clone(given), isOurs)
	var stale string
	for dir := "."; len(users) == 0; dir = filepath.Join(dir, "..") {
		base, override := usersFile(dir, baseNames...), usersFile(dir, overrideNames...)
		switch {
		case base != "" && override != "":
			users = []string{base, override}
			if file := filepath.Join(dir, "compose.override.yaml"); isOurs(file) {
				stale = file
			}
		case base != "":
			return files{users: []string{base}, ours: filepath.Join(dir, "compose.override.yaml")}, nil
		case filepath.Dir(caller.Absolute(dir)) == caller.Absolute(dir), !filepath.IsAbs(caller.Absolute(dir)):
			return files{}, exit.Usagef("there is no Compose file here: name one with -f")
		}
	}
	ours := filepath.Join(filepath.Dir(users[0]), "compose.hexrd.yaml")
	if usersFile("", ours) != "" {
		return files{}, exit.Usagef("hexrd did not write %q, and will not replace it: rename it", ours)
	}
	return files{users, ours, stale, append(slices.Clone(users), ours)}, nil
}

// chosenBefore returns the services that hexrd's existing file leads to the front.
func (f files) chosenBefore() (names []string) {
	var before struct{ Services map[string]addition }
	text, _ := textfile.ReadRegular(cmp.Or(f.stale, f.ours))
	_ = yamlfile.Unmarshal(text, &before) // a missing or damaged file has none
	for name, a := range before.Services {
		if len(a.EnvFile) > 0 {
			names = append(names, name)
		}
	}
	return names
}

// usersFile returns the first of the files that exists and is not hexrd's.
func usersFile(dir string, names ...string) string {
	for _, name := range names {
		file := filepath.Join(dir, name)
		if _, err := os.Lstat(file); err == nil && !isOurs(file) {
			return file
		}
	}
	return ""
}

func isOurs(file string) bool {
	text, _ := textfile.ReadRegular(file)
	return bytes.HasPrefix(text, []byte(strings.TrimSpace(header)))
}

func fileFlags(files []string) (flags []string) {
	for _, file := range files {
		flags = append(flags, "-f", file)
	}
	return flags
}

// words joins arguments for a command that the user may paste.
func words(args []string) string {
	var quoted []string
	for _, arg := range args {
		quoted = append(quoted, shell.Word(hexrv1.Printable(arg)))
	}
	return strings.Join(quoted, " ")
}

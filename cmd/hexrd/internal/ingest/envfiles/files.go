// Package envfiles handles the .env files that stay in a project after an import. They hold a placeholder for each hidden key, and
// are the only home of all other variables. ../DESIGN.md explains the rules.
package envfiles

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Files is the content of a project's rewritten files, as a program's loader would read it. The zero value has no files.
type Files struct {
	dotenv.Env
	Project devproject.Project
	Missing []string // those of Project.Rewritten that are gone

	// Wins says that the files' variables replace those of the shell, which may have loaded another environment's file.
	Wins bool

	// Contested are the variables that a file of the directory's other agents has too. It is empty if hexrd loads the files.
	Contested []string

	// Unreviewed are the variables that a sandboxed program may have changed since the last import. See Distrust.
	Unreviewed []string
}

// Read parses the rewritten files for a program that inherits the variables in inherited.
func Read(p devproject.Project, inherited environ.List) (*Files, error) {
	return read(p, inherited, func(name string) ([]byte, error) { return textfile.ReadRegular(filepath.Join(p.Path(), name)) })
}

// ReadConfined is Read for a sandboxed program, which can replace a file with a link to one that it must not see. Such a link
// counts as a missing file.
func ReadConfined(p devproject.Project, inherited environ.List) (*Files, error) {
	return read(p, inherited, func(name string) ([]byte, error) {
		dir := p.Path()
		if !filepath.IsLocal(name) { // a .env file above the project
			dir, name = filepath.Split(filepath.Join(dir, name))
		}
		root, err := os.OpenRoot(dir)
		if err != nil {
			return nil, err
		}
		defer func() { _ = root.Close() }()
		f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a named pipe
		if err != nil {
			return nil, fs.ErrNotExist
		}
		defer func() { _ = f.Close() }()
		if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
			return nil, fs.ErrNotExist
		}
		return textfile.ReadAll(f)
	})
}

func read(p devproject.Project, inherited environ.List, readFile func(name string) ([]byte, error)) (*Files, error) {
	f := &Files{Env: dotenv.Env{Loading: true, Shell: inherited}, Project: p}
	for _, name := range p.Rewritten {
		text, err := readFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			f.Missing = append(f.Missing, name)
			continue
		}
		if err == nil {
			err = f.Parse(name, text)
		}
		if err != nil {
			return f, err
		}
	}
	return f, nil
}

// Readable returns the variables that have a real value in the files.
func (f *Files) Readable() (names []string) {
	for _, v := range f.Variables() {
		if !dotenv.IsNoKey(v.Value) && !environ.IsOwn(v.Name) {
			names = append(names, v.Name)
		}
	}
	return names
}

// UsesCopy reports whether a run in this mode gives a program the stored copy of a variable, if it has one, instead of the file's value.
func (f *Files) UsesCopy(v dotenv.Variable, mode devproject.ProxyMode) bool {
	return f.Project.KeepsCopies() && (v.Marked || mode != devproject.ProxyOnly)
}

// ImportCommand returns the command that imports the files again, in backquotes. It works in the working directory.
func (f *Files) ImportCommand(flags ...string) string {
	words := []string{"hexrd run --as", f.Project.Agent}
	if here, _ := syscall.Getwd(); here != f.Project.Path() {
		words = slices.Insert(words, 0, "cd", shell.Word(f.Project.Path()), "&&")
	}
	for _, name := range f.Project.Rewritten {
		if !slices.Contains(f.Missing, name) {
			words = append(words, "--import", shell.Word(name))
		}
	}
	return "`" + strings.Join(slices.Concat(words, flags), " ") + " -- true`"
}

// ReadOne returns as much as can be parsed of one of a project's files, which need not exist. Its own import reports mistakes.
func ReadOne(p devproject.Project, name string) *Files {
	p.Rewritten = []string{name}
	f, _ := Read(p, nil)
	return f
}

// KnownKeys returns Project.SeenKeys for the files as they are.
func (f *Files) KnownKeys() (digests []string) {
	for _, v := range f.Variables() {
		if isKnownKey(v.Name, v.Value) {
			digests = append(digests, digest(v.Name, v.Value))
		}
	}
	return digests
}

func isKnownKey(name, value string) bool {
	return !dotenv.IsNoKey(value) && visibility.IsSendable(value) && visibility.Judge(visibility.Variable{Name: name, Value: value}).Preset.Name != ""
}

// digest is too short to confirm a guess of the value.
func digest(name, value string) string {
	return fmt.Sprintf("%s:%.3x", name, sha256.Sum256([]byte(value)))
}

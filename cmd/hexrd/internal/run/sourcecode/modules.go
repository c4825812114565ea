package sourcecode

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// maxPythonModules bounds the files of one search.
const maxPythonModules = 20_000

// walkModules visits up to limit files: the entries, and then the modules that they import from their own directories, the working
// directory or src. source is valid only during the call. The error says why a module was left out.
func walkModules(entries []string, limit int, visit func(source []byte, isEntry bool)) (incomplete error) {
	q := moduleQueue{roots: []string{".", "src"}, queued: map[string]bool{}, listings: map[string]map[string]bool{}}
	for _, file := range entries {
		q.add(file)
		if dir := filepath.Dir(file); !slices.Contains(q.roots, dir) {
			q.roots = append(q.roots, dir)
		}
	}
	var source bytes.Buffer
	for i := 0; i < len(q.files); i++ {
		if i == limit {
			return fmt.Errorf("the program imports more than %d modules", limit)
		}
		if err := readInto(&source, q.files[i]); err != nil {
			incomplete = cmp.Or(incomplete, err)
			continue
		}
		text := bytes.TrimPrefix(source.Bytes(), []byte("\ufeff"))
		visit(text, i < len(entries))
		for module, names := range imports(text) {
			q.follow(q.files[i], module, names)
		}
	}
	return incomplete
}

// readInto replaces a buffer's content with a file's. Pipes and directories count as empty.
func readInto(buffer *bytes.Buffer, file string) error {
	buffer.Reset()
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return err
	}
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	n, err := buffer.ReadFrom(io.LimitReader(f, textfile.MaxSize+1))
	if n > textfile.MaxSize {
		return &fs.PathError{Op: "read", Path: file, Err: fmt.Errorf("the file is larger than %d MiB", textfile.MaxSize>>20)}
	}
	return err
}

// moduleQueue holds a project's modules in the order in which they were found.
type moduleQueue struct {
	roots    []string
	files    []string
	queued   map[string]bool
	listings map[string]map[string]bool // of directories, since most imported names are not files
}

// follow adds the files behind an importer's `from module import names`.
func (q *moduleQueue) follow(importer, module string, names []string) {
	name, dirs := strings.TrimLeft(module, "."), q.roots
	if dots := len(module) - len(name); dots > 0 {
		dirs = []string{filepath.Join(importer, strings.Repeat("../", dots))}
	}
	for _, dir := range dirs {
		if pkg := q.addModule(dir, name); pkg != "" {
			for _, name := range names {
				q.addModule(pkg, name)
			}
		}
	}
}

// addModule adds the file of a dotted name below dir. If the name is a package, it returns the package's directory.
func (q *moduleQueue) addModule(dir, name string) string {
	for name != "" {
		var first string
		if first, name, _ = strings.Cut(name, "."); name == "" && q.has(dir, first+".py") {
			q.add(filepath.Join(dir, first+".py"))
		}
		if !q.has(dir, first) {
			return ""
		}
		dir = filepath.Join(dir, first)
	}
	if q.has(dir, "__init__.py") {
		q.add(filepath.Join(dir, "__init__.py"))
	}
	return dir
}

func (q *moduleQueue) add(file string) {
	if !q.queued[file] {
		q.queued[file], q.files = true, append(q.files, file)
	}
}

func (q *moduleQueue) has(dir, name string) bool {
	listing := q.listings[dir]
	if listing == nil {
		entries, _ := os.ReadDir(dir) // Python also finds no module in a directory that it cannot list
		listing = make(map[string]bool, len(entries))
		for _, entry := range entries {
			listing[entry.Name()] = true
		}
		q.listings[dir] = listing
	}
	return listing[name]
}

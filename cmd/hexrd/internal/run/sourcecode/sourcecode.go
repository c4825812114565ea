// Package sourcecode reads the program that a command would start, without running it.
package sourcecode

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/textfile"
)

// maxModules bounds the files that are read for one language.
const maxModules = 500

// DeclaredAgent returns the identities that hexr_agent declares in a Python program, in the form that --as takes, or "". They are
// all the roles of one agent: the first that the program's own file declares, or else the first with a role in a module that it
// imports from the project. In that case imported is true.
func DeclaredAgent(command []string) (_ string, imported bool) {
	var agent string
	var all []declaration
	entries := entryFiles(command)
	for i, m := range readModules(entries) {
		for _, d := range m.declarations {
			if agent == "" && (i < len(entries) || d.role != "") {
				agent, imported = d.agent, i >= len(entries)
			}
			all = append(all, d)
		}
	}
	var ids []string
	for _, d := range all {
		id := agent
		if d.role != "" && d.role != "main" {
			id += "/" + d.role
		}
		if d.agent == agent && !d.computedRole && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return cmp.Or(strings.Join(ids, ","), agent), imported
}

// sourceOf concatenates the Python, JavaScript and TypeScript files that a command names, and the project's files that they import.
func sourceOf(command []string) string {
	sources := readScripts(command)
	for _, m := range readModules(entryFiles(command)) {
		sources = append(sources, m.source)
	}
	return strings.Join(sources, "\n")
}

// entryFiles returns the files that a command names: agent.py, or the module of `python -m agent` or `uvicorn agent:app`.
func entryFiles(command []string) (files []string) {
	for _, arg := range command {
		module, _, _ := strings.Cut(strings.ReplaceAll(arg, ".", "/"), ":")
		files = appendSources(files, arg, module+".py", module+"/__main__.py")
	}
	return files
}

// readModules parses files, and then the modules that they import from their own directories, the working directory or src.
func readModules(files []string) (modules []pythonModule) {
	roots := []string{".", "src"}
	for _, file := range files {
		roots = append(roots, filepath.Dir(file))
	}
	for i := 0; i < min(len(files), maxModules); i++ {
		source, _ := textfile.ReadRegular(files[i]) // Python's own error says more
		modules = append(modules, parsePython(string(source)))
		modules[i].source = string(source)
		for _, imported := range modules[i].imports {
			name, dirs := strings.TrimLeft(imported, "."), roots
			if dots := len(imported) - len(name); dots > 0 {
				dirs = []string{filepath.Join(files[i], strings.Repeat("../", dots))}
			}
			for _, dir := range dirs {
				module := filepath.Join(dir, strings.ReplaceAll(name, ".", "/"))
				files = appendSources(files, module+".py", module+"/__init__.py")
			}
		}
	}
	return modules
}

// appendSources appends the candidates that are Python files and not in files yet.
func appendSources(files []string, candidates ...string) []string {
	return appendFiles(files, []string{".py"}, candidates)
}

// appendFiles appends the candidates that exist, have one of the extensions, and are not in files yet.
func appendFiles(files, extensions, candidates []string) []string {
	for _, file := range candidates {
		if file = filepath.Clean(file); !slices.Contains(extensions, filepath.Ext(file)) || slices.Contains(files, file) {
			continue
		}
		if _, err := os.Stat(file); err == nil {
			files = append(files, file)
		}
	}
	return files
}

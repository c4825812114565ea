// Package sourcecode reads the program that a command would start, without running it.
package sourcecode

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxModules bounds the files that sourceOf reads for one language.
const maxModules = 500

// DeclaredAgent returns the identities that hexr_agent declares in a Python program, in the form that --as takes, or "". They are
// all the roles of one agent: the first that the program's own file declares, or else the first with a role in a module that it
// imports from the project. In that case imported is true. If some modules could not be searched, incomplete says why.
func DeclaredAgent(command []string) (_ string, imported bool, incomplete error) {
	var agent string
	var all []declaration
	incomplete = walkModules(EntryFiles(command), maxPythonModules, func(source []byte, isEntry bool) {
		if indexWord(source, "hexr_agent", 'x') < 0 {
			return
		}
		for _, d := range parsePython(strings.ReplaceAll(string(source), "\r\n", "\n")).declarations {
			if agent == "" && (isEntry || d.role != "") {
				agent, imported = d.agent, !isEntry
			}
			all = append(all, d)
		}
	})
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
	return cmp.Or(strings.Join(ids, ","), agent), imported, incomplete
}

// sourceOf concatenates the Python, JavaScript and TypeScript files that a command names, and the project's files that they import.
func sourceOf(command []string) string {
	sources := readScripts(command)
	_ = walkModules(EntryFiles(command), maxModules, func(source []byte, _ bool) { sources = append(sources, string(source)) }) // only for advice
	return strings.Join(sources, "\n")
}

// EntryFiles returns the files that a command names: agent.py, or the module of `python -m agent` or `uvicorn agent:app`.
func EntryFiles(command []string) (files []string) {
	for _, arg := range command {
		module, _, _ := strings.Cut(strings.ReplaceAll(arg, ".", "/"), ":")
		files = appendFiles(files, []string{".py"}, []string{arg, module + ".py", module + "/__main__.py"})
	}
	return files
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

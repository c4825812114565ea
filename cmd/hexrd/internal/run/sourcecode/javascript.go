package sourcecode

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/textfile"
)

var (
	scriptExtensions = []string{".js", ".mjs", ".cjs", ".ts", ".mts", ".cts"}
	relativeImport   = regexp.MustCompile(`(?:from|import|require)[ (]*["'](\.\.?/[^"'\n]*)["']`)
	packageImport    = regexp.MustCompile(`(?:from|import|require)[ (]*["']((?:@[\w.-]+/)?\w[\w.-]*)`)
)

// readScripts returns the JavaScript and TypeScript files that a command names, and those that they import by relative paths.
func readScripts(command []string) (sources []string) {
	files := appendScripts(nil, slices.Concat(command, packageScript(command))...)
	for i := 0; i < min(len(files), maxModules); i++ {
		source, _ := textfile.ReadRegular(files[i]) // the interpreter's own error says more
		sources = append(sources, string(source))
		for _, imported := range relativeImport.FindAllStringSubmatch(sources[i], maxModules) {
			module := filepath.Join(filepath.Dir(files[i]), imported[1])
			files = appendScripts(files, module, module+".js", strings.TrimSuffix(module, ".js")+".ts", module+"/index.js", module+"/index.ts")
		}
	}
	return sources
}

// packageScript returns the words of the script in package.json that a command such as `npm start` runs.
func packageScript(command []string) (words []string) {
	if !slices.Contains([]string{"npm", "pnpm", "yarn"}, filepath.Base(command[0])) {
		return nil
	}
	scripts := readManifest(".").Scripts
	for _, arg := range command[1:] {
		words = append(words, strings.Fields(scripts[arg])...)
	}
	return words
}

func appendScripts(files []string, candidates ...string) []string {
	return appendFiles(files, scriptExtensions, candidates)
}

// loadsUndici8 reports whether source imports undici 8, or a package that depends on it. Loading it replaces the dispatcher that
// NODE_USE_ENV_PROXY gave to fetch in Node 24.
func loadsUndici8(source string) bool {
	shared := readManifest("node_modules/undici").Version
	return slices.ContainsFunc(packageImport.FindAllStringSubmatch(source, maxModules), func(imported []string) bool {
		dir := "node_modules/" + imported[1]
		return (imported[1] == "undici" || readManifest(dir).requires("undici")) &&
			strings.HasPrefix(cmp.Or(readManifest(dir+"/node_modules/undici").Version, shared), "8.")
	})
}

// manifest is a package.json.
type manifest struct {
	Version                                 string
	Scripts, Dependencies, PeerDependencies map[string]string
	PeerDependenciesMeta                    map[string]struct{ Optional bool }
}

func (m manifest) requires(name string) bool {
	return m.Dependencies[name] != "" || m.PeerDependencies[name] != "" && !m.PeerDependenciesMeta[name].Optional
}

// readManifest returns what it can read of a directory's manifest. npm's own errors say more.
func readManifest(dir string) (m manifest) {
	text, _ := textfile.ReadRegular(filepath.Join(dir, "package.json"))
	_ = json.Unmarshal(text, &m)
	return m
}

package sourcecode

import (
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
	var manifest struct{ Scripts map[string]string }
	text, _ := textfile.ReadRegular("package.json") // npm's own errors say more
	_ = json.Unmarshal(text, &manifest)
	for _, arg := range command[1:] {
		words = append(words, strings.Fields(manifest.Scripts[arg])...)
	}
	return words
}

func appendScripts(files []string, candidates ...string) []string {
	return appendFiles(files, scriptExtensions, candidates)
}

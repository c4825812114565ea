package envfiles

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

var (
	codeFile = lazyregexp.New(`\.(py|ipynb|[cm]?[jt]sx?|go|rs|rb|java|kt|php|cs)$|^(package|langgraph|deno|composer)\.json$|^Gemfile$`)
	// loaderSign matches the name of a loader, or of a framework that has one.
	loaderSign = lazyregexp.New(`(?i)dot_?env|DotNetEnv|env[-_]?file|read_env|\bdecouple\b|"env": *"\S*\.env|` +
		`"(next|vite|nuxt|astro|mastra|expo|wrangler|react-scripts|@nestjs/config|laravel/framework)": *"`)
	comment = lazyregexp.New(`(?m)^[ \t]*(#|//).*`)
	// loaderFile matches the files that only a project with a loader has. Bun loads .env by itself.
	loaderFile = lazyregexp.New(`^\.env\.(test|(.*\.)?local)$|^bun\.lockb?$`)
	// loaderWord matches a program that loads the file for another, or a flag that asks for it.
	loaderWord = lazyregexp.New(`^(.*/)?(bunx?|dotenvx?|honcho|foreman)$|^--env-file\b`)

	notOwnCode = []string{"node_modules", "vendor", "dist", "build", "target", "site-packages"}
)

// maxSearched is the number of directory entries after which FindLoader gives up.
const maxSearched = 5000

// FindLoader says what shows that the project in dir loads its own .env files: its command, or the first such file. It returns ""
// if nothing does. It searches the upper directories first. The imported files, which are relative to dir, show nothing.
func FindLoader(command []string, dir string, imported []string) string {
	if slices.ContainsFunc(command, loaderWord.MatchString) {
		return "in the command"
	}
	for queue, seen := []string{"."}, 0; len(queue) > 0 && seen < maxSearched; queue = queue[1:] {
		entries, _ := os.ReadDir(filepath.Join(dir, queue[0])) // an unreadable directory shows nothing
		for _, entry := range entries {
			name := filepath.Join(queue[0], entry.Name())
			switch seen++; {
			case entry.IsDir():
				if hasOwnCode(filepath.Join(dir, name)) {
					queue = append(queue, name)
				}
			case loaderFile.MatchString(entry.Name()) && !slices.Contains(imported, name):
				return name
			case codeFile.MatchString(entry.Name()) && seen < maxSearched:
				if text, _ := textfile.ReadRegular(filepath.Join(dir, name)); loaderSign().Match(comment().ReplaceAll(text, nil)) {
					return name
				}
			}
		}
	}
	return ""
}

// hasOwnCode is false for the directories of dependencies, tools and build results.
func hasOwnCode(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "pyvenv.cfg"))
	isVenv, name := err == nil, filepath.Base(dir)
	return !isVenv && !strings.HasPrefix(name, ".") && !slices.Contains(notOwnCode, name)
}

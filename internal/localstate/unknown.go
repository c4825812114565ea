package localstate

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/durable"
)

// Patterns for Kind.Files.
var (
	everything = []string{"*", "*/"}
	hash       = strings.Repeat("[0-9a-f]", 64)
)

// Unknown returns the files that Table lacks, in a Root with the default dev cluster. That cluster may be running.
func Unknown(root string) (files []string) {
	patterns := allPatterns()
	wholeDirs := slices.DeleteFunc(allPatterns(), func(pattern string) bool { return !strings.HasSuffix(pattern, "/") })
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // it was just removed
		case entry.IsDir() && isKnown(name+"/", wholeDirs):
			return fs.SkipDir
		case !entry.IsDir() && !isKnown(strings.TrimSuffix(name, durable.Unfinished), patterns):
			files = append(files, name)
		}
		return nil
	})
	return files
}

func isKnown(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

func allPatterns() (patterns []string) {
	for _, k := range Table {
		top := k.Name
		if !k.Shared {
			top = DevName + "/" + top
		}
		patterns = append(patterns, top)
		for _, file := range k.Files {
			patterns = append(patterns, top+"/"+file)
		}
	}
	return patterns
}

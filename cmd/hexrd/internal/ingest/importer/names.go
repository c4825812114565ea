package importer

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

var (
	pathCharacters = regexp.MustCompile(`^[\w./-]+$`)
	notInSegment   = regexp.MustCompile(`[^\w.-]+|^\.\.?$`)
)

// IsPath reports whether a cluster accepts a secret's path. ErrPath says what it accepts.
func IsPath(path string) bool {
	return len(path) <= maxPath && pathCharacters.MatchString(path) && fs.ValidPath(path) && path != "."
}

// mapName turns another store's name into a path. A colon separates segments, as it does in .NET and Pulumi.
func mapName(name string) string {
	segments := strings.FieldsFunc(name, func(r rune) bool { return r == '/' || r == ':' })
	for i, segment := range segments {
		segments[i] = notInSegment.ReplaceAllString(segment, "_")
	}
	return strings.Join(segments, "/")
}

// place gives an entry its path in the cluster.
func (e *Entry) place(cfg Config) {
	name := e.Path
	if e.Path = cfg.Prefix + name; IsPath(e.Path) || e.Skipped != "" || e.Err != nil {
		return
	}
	if mapped := cfg.Prefix + mapName(name); IsPath(mapped) && cfg.MapNames {
		e.Path, e.MappedFrom = mapped, name
	} else if IsPath(mapped) {
		e.Err = fmt.Errorf("%w. With --map-names it becomes %s", ErrPath, mapped)
	}
}

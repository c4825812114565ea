package devproject

import (
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/dev"
)

// Outer relates a command's working directory to the agent that it inherits from an outer `hexrd run`. It is zero if there is
// no such agent, or if that agent has no project.
type Outer struct {
	Agent string
	// Fresh is the agent that an import in the working directory would get outside the outer run.
	Fresh string

	dir string
	own Projects // the agent's; linked directories make several
}

// Outer returns the Outer of a command that inherits agent, and runs in dir.
func (ps Projects) Outer(agent, dir string) Outer {
	o := Outer{Agent: agent, dir: dir}
	for _, p := range ps {
		if p.Agent == agent {
			o.own = append(o.own, p)
		}
	}
	if len(o.own) == 0 {
		return Outer{}
	}
	return o
}

// Accepts reports whether an import of file may replace the agent's values. It must run in the project's root, or the project
// must have imported that file. A zero Outer accepts every file.
func (o Outer) Accepts(file string) bool {
	if o.Agent == "" || len(o.own.At(o.dir)) > 0 {
		return true
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(o.dir, file)
	}
	for _, p := range o.own {
		for _, imported := range p.Files {
			if dev.RealPath(filepath.Join(p.Path(), imported)) == dev.RealPath(file) {
				return true
			}
		}
	}
	return false
}

// Rewritten returns the paths of the agent's files that hold placeholders. Their other values are not in the cluster.
func (o Outer) Rewritten() (files []string) {
	for _, p := range o.own {
		for _, file := range p.Rewritten {
			files = append(files, filepath.Join(p.Path(), file))
		}
	}
	return files
}

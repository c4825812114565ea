package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/durable"
)

// Project records an import. It is kept in the cluster's directory, so that no file in a cloned repository can claim an agent.
type Project struct {
	Dir   string `json:"dir"`   // absolute, without symbolic links
	Agent string `json:"agent"` // TENANT/AGENT
	Proxy bool   `json:"proxy,omitempty"`
}

// Projects are in the order of their first import. A directory can have several agents, and the first is its default.
type Projects []Project

// LoadProjects reads the projects of the dev cluster in dir, which need not run or exist.
func LoadProjects(dir string) (Projects, error) {
	file := Layout{dir}.projects()
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the dev cluster's projects: %w", err)
	}
	var ps Projects
	if err := json.Unmarshal(data, &ps); err != nil {
		return nil, fmt.Errorf("%s is damaged; fix it, or remove it and import again. Your secrets are kept: %w", file, err)
	}
	return ps, nil
}

// UpdateProjects replaces the projects with what change returns. It excludes other updates meanwhile.
func UpdateProjects(ctx context.Context, dir string, change func(Projects) (Projects, error)) error {
	lock, err := durable.Await(ctx, durable.Lock, Layout{dir}.projectsLock())
	if err != nil {
		return fmt.Errorf("lock the dev cluster's projects: %w", err)
	}
	defer func() { _ = lock.Close() }()
	ps, err := LoadProjects(dir)
	if err != nil {
		return err
	}
	if ps, err = change(ps); err != nil {
		return err
	}
	data, err := json.MarshalIndent(ps, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(Layout{dir}.projects(), append(data, '\n'))
}

// At returns the projects of exactly this directory.
func (ps Projects) At(dir string) Projects {
	return slices.DeleteFunc(slices.Clone(ps), func(p Project) bool { return p.Dir != storedDir(dir) })
}

// Nearest returns the projects of dir, or of its nearest parent that has any. Nothing inherits from or through the home
// directory or the root.
func (ps Projects) Nearest(dir string) Projects {
	for {
		found, parent := ps.At(dir), filepath.Dir(dir)
		if len(found) > 0 || isBoundary(dir) || isBoundary(parent) {
			return found
		}
		dir = parent
	}
}

func isBoundary(dir string) bool {
	home, _ := os.UserHomeDir()
	homeInfo, _ := os.Stat(home)
	info, _ := os.Stat(dir)
	return dir == filepath.Dir(dir) || os.SameFile(info, homeInfo)
}

// Of returns an agent's first project.
func (ps Projects) Of(agent string) (_ Project, found bool) {
	if i := slices.IndexFunc(ps, func(p Project) bool { return p.Agent == agent }); i >= 0 {
		return ps[i], true
	}
	return Project{}, false
}

// With adds p, or updates the project with its directory and agent.
func (ps Projects) With(p Project) Projects {
	p.Dir = storedDir(p.Dir)
	if i := slices.IndexFunc(ps, p.is); i >= 0 {
		return slices.Concat(ps[:i], Projects{p}, ps[i+1:])
	}
	return slices.Concat(ps, Projects{p})
}

// Without removes the project with p's directory and agent.
func (ps Projects) Without(p Project) Projects { return slices.DeleteFunc(slices.Clone(ps), p.is) }

func (p Project) is(stored Project) bool {
	return storedDir(p.Dir) == stored.Dir && p.Agent == stored.Agent
}

// storedDir quotes a path that JSON cannot hold.
func storedDir(dir string) string {
	if utf8.ValidString(dir) {
		return dir
	}
	return strconv.Quote(dir)
}

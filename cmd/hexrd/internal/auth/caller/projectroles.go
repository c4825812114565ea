package caller

import (
	"context"
	"errors"
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
)

// maxRoleName is the longest name that a cluster accepts for a process.
const maxRoleName = 63

// CurrentProject returns the project of the working directory's default agent. If there is none, it is the one that SetRoles would add.
func CurrentProject(ctx context.Context, cfg Config) (dev.Project, error) {
	w, err := loadWorkplace()
	if err != nil {
		return dev.Project{}, err
	}
	if w.dir == "" {
		return dev.Project{}, errors.New("the working directory no longer exists")
	}
	if w.control, err = cfg.FindOrStart(ctx, DevDir()); err != nil {
		return dev.Project{}, err
	}
	here := w.nearest()
	agent, _, err := w.defaultAgent(ctx, here)
	if p, found := here.Of(agent); found || err != nil {
		return p, err
	}
	if len(here) > 0 {
		return dev.Project{}, exit.Usagef("this directory uses %s, which has no project: run `hexrd project link %[1]s` first", agent)
	}
	return dev.Project{Dir: w.dir, Agent: agent, Implicit: true}, nil
}

// SetRoles replaces the roles of the current project, and returns it.
func SetRoles(ctx context.Context, cfg Config, names []string) (dev.Project, error) {
	var roles []string
	for _, name := range names {
		if name == "" || name == "." || name == ".." || len(name) > maxRoleName || notInNames.MatchString(name) {
			return dev.Project{}, exit.Usagef("%q is not a role: use names of up to %d letters, digits, dots, hyphens and underscores, as in researcher,writer", name, maxRoleName)
		}
		if name != "main" && !slices.Contains(roles, name) {
			roles = append(roles, name)
		}
	}
	p, err := CurrentProject(ctx, cfg)
	if err != nil || slices.Equal(p.Roles, roles) {
		return p, err
	}
	err = dev.UpdateProjects(ctx, DevDir(), func(latest dev.Projects) (dev.Projects, error) {
		if newer, found := latest.At(p.Path()).Of(p.Agent); found {
			p = newer
		}
		p.Roles = roles
		return latest.With(p), nil
	})
	return p, err
}

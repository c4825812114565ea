package caller

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// CurrentProject returns the project of the working directory's default agent. If there is none, it is the one that SetRoles would add.
func CurrentProject(ctx context.Context, cfg Config) (devproject.Project, error) {
	w, err := LoadWorkplace()
	if err = cmp.Or(err, w.checkUnlinked()); err != nil {
		return devproject.Project{}, err
	}
	if w.Dir == "" {
		return devproject.Project{}, errors.New("the working directory no longer exists")
	}
	if w.Control, err = cfg.FindOrStart(ctx, DevDir()); err != nil {
		return devproject.Project{}, err
	}
	here := w.Nearest()
	agent, _, err := w.DefaultAgent(ctx, here)
	if p, found := here.Of(agent); found || err != nil {
		return p, cmp.Or(err, w.CheckLinked(agent))
	}
	if len(here) > 0 {
		return devproject.Project{}, exit.Usagef("this directory uses %s, which has no project: run `hexrd project link %[1]s` first", agent)
	}
	return devproject.Project{Dir: w.Dir, Agent: agent, Implicit: true}, nil
}

// SetRoles replaces the roles of the current project, and returns it.
func SetRoles(ctx context.Context, cfg Config, names []string) (devproject.Project, error) {
	var roles []string
	for _, name := range names {
		if !certdir.IsName(name) {
			return devproject.Project{}, exit.Usagef("%q is not a role: use names of up to 63 letters, digits, dots, hyphens and underscores, as in researcher,writer", name)
		}
		if name != "main" && !slices.Contains(roles, name) {
			roles = append(roles, name)
		}
	}
	p, err := CurrentProject(ctx, cfg)
	if err != nil || slices.Equal(p.Roles, roles) {
		return p, err
	}
	err = devproject.Update(ctx, DevDir(), func(latest devproject.Projects) (devproject.Projects, error) {
		if newer, found := latest.At(p.Path()).Of(p.Agent); found {
			p = newer
		}
		p.Roles = roles
		return latest.With(p), nil
	})
	return p, err
}

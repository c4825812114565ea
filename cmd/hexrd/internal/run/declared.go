package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
)

// choice is who a program runs as.
type choice struct {
	ids      string // as --as takes them
	why      string
	declared bool // by the program's source
	second   bool // the program declares an agent, and the directory has another
}

// chooseAgent chooses between the agent that a program declares and the directory's.
func (r *run) chooseAgent(ctx context.Context, projects devproject.Projects) (c choice, err error) {
	declared, imported, incomplete := sourcecode.DeclaredAgent(r.Command)
	if incomplete != nil {
		r.Caller.Say("the search for @hexr_agent is incomplete: %s. If a role is missing, name all roles with --as", hexrv1.Printable(incomplete.Error()))
	}
	if declared == "" {
		c.ids, c.why, err = r.place.DefaultAgent(ctx, projects)
		if project, found := projects.Of(c.ids); found && len(r.Only) == 0 {
			for _, role := range project.Roles {
				c.ids += "," + project.Agent + "/" + role
			}
		}
		return c, err
	}
	// A script may import a module and never call its roles. That must not cost it the directory's secrets.
	if _, own := projects.Of(caller.AgentOf(declared)); imported && !own {
		if c.ids, c.why, err = r.place.DefaultAgent(ctx, projects.Explicit()); err != nil {
			return c, err
		}
		if inUse, err := r.place.HasSecrets(ctx, c.ids); err != nil || inUse && c.ids != caller.AgentOf(declared) {
			c.why += ". For the roles in the modules that it imports, use --as " + declared
			return c, err
		}
	}
	if err := r.checkDeclared(declared); err != nil {
		return c, err
	}
	return r.chooseDeclared(ctx, declared)
}

const asDeclared = "as declared by @hexr_agent"

// chooseDeclared chooses the identities that a program declares. The start line says what may surprise the user about them.
func (r *run) chooseDeclared(ctx context.Context, ids string) (choice, error) {
	c, agent := choice{ids: ids, why: asDeclared, declared: true}, caller.AgentOf(ids)
	if ids != agent && !strings.Contains(ids, ",") {
		c.why += ". It declares no other role, so the whole process has this one, os.environ included"
	}
	other, err := r.otherAgent(ctx, agent)
	if err != nil || other == "" {
		return c, err
	}
	tenant, name, _ := strings.Cut(other, "/")
	arguments := fmt.Sprintf("name=%q, tenant=%q", name, tenant)
	if ids != agent {
		arguments += ", role=..."
	}
	if len(r.place.Nearest()) > 0 { // without a project, that command finds no cluster
		c.why += ". `hexrd put` needs --agent " + agent
	}
	c.why += ". This directory's secrets belong to another agent: @hexr_agent(" + arguments + ")"
	c.second = true
	return c, nil
}

// otherAgent returns the agent that the working directory has instead of a declared one, or "".
func (r *run) otherAgent(ctx context.Context, declared string) (string, error) {
	here := r.place.Nearest()
	if _, own := here.Of(declared); own || r.remembers || r.place.Dir == "" {
		return "", nil
	}
	usual, _, err := r.place.DefaultAgent(ctx, here)
	if err != nil || usual == declared {
		return "", err
	}
	if len(here) == 0 {
		if inUse, err := r.place.HasSecrets(ctx, usual); err != nil || !inUse {
			return "", err
		}
	}
	return usual, nil
}

// checkDeclared refuses the identities that a program declares, if their agent belongs to another directory.
func (r *run) checkDeclared(ids string) error {
	owner, claimed := r.place.Owner(caller.AgentOf(ids))
	if _, own := r.place.Nearest().Of(owner.Agent); claimed && !own {
		var caution string
		if quarantine.IsMarked(caller.DevDir(), owner.Agent) {
			caution = "A sandboxed program may have edited its roles, so check them. "
		}
		return exit.Usagef("the program declares the agent %s, which belongs to %s. %sTo give it that project's secrets, run `hexrd project link %[5]s` or add --as %[4]s",
			owner.Agent, hexrv1.Printable(owner.Dir), caution, hexrv1.Printable(ids), r.place.Projects.AgentToLink(owner))
	}
	return nil
}

// withProject tells the program how its agent relates to the working directory's project.
func (r *run) withProject(e program.Env) program.Env {
	if len(r.Only) > 0 {
		return e
	}
	agent, vars := caller.AgentOf(r.ids), map[string]string{}
	// One source runs in each of the project's environments. A process with several agents needs exact declarations to tell them apart.
	isOther := func(id string) bool { return caller.AgentOf(id) != agent }
	if all := r.place.AgentsWith(agent); len(all) > 1 && !slices.ContainsFunc(strings.Split(r.ids, ","), isOther) {
		vars[caller.ProjectAgentsEnv] = strings.Join(all, ",")
	}
	if dir, _ := r.place.OtherProject(agent); r.ids != "" && dir != "" {
		vars[caller.RunProjectEnv] = dir
	}
	maps.Insert(vars, maps.All(e.Vars))
	e.Vars = vars
	return e
}

// adopt makes the working directory the project of a declared agent if neither has one, and returns that new project.
func (r *run) adopt(ctx context.Context) (added *devproject.Project, err error) {
	if r.second || len(r.place.Nearest()) > 0 || r.place.Dir == "" {
		return nil, nil
	}
	agent := caller.AgentOf(r.ids)
	project := devproject.New(r.place.Dir, agent)
	if inUse, err := r.place.HasSecrets(ctx, agent); err != nil {
		return nil, err
	} else if inUse { // its programs may rely on base URLs
		project.SetProxyMode(devproject.ProxyOff)
	}
	project.Implicit = true
	err = devproject.Update(ctx, caller.DevDir(), func(latest devproject.Projects) (devproject.Projects, error) {
		if len(latest.Nearest(r.place.Dir)) > 0 { // another run came first
			return latest, nil
		}
		if other, found := latest.Of(agent); found {
			r.Caller.Say("the project of %s is %s. To use commands such as `hexrd put` here too, run `hexrd project link %[1]s`", agent, hexrv1.Printable(other.Dir))
			return latest, nil
		}
		added = &project
		r.Caller.Say("remembering %s for this directory", agent)
		return latest.With(*added), nil
	})
	return added, err
}

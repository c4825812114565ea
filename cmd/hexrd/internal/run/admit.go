package run

import (
	"cmp"
	"context"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
)

// admit gives the sandbox to the program's agents, unless an earlier program may have chosen their roles.
func (r *run) admit(ctx context.Context, agents []hexrv1.ID) error {
	who := sandbox.Occupant{DevDir: r.who.DevDir, Agents: agents}
	if projects := r.place.Nearest(); len(projects) > 0 {
		who.Default = projects[0].Agent
	}
	// A directory's first sandbox may get source that another one wrote: in a worktree, or after a move or a restore.
	ranBefore := quarantine.IsMarked(r.who.DevDir, caller.AgentOf(r.ids))
	return r.plan.Admit(ctx, who, func(confirmed sandbox.Scripts, first bool) (err error) {
		for _, script := range sourcecode.EntryFiles(r.Command) {
			err = cmp.Or(err, r.confirmRoles(caller.Absolute(script), confirmed, first && !ranBefore))
		}
		if err != nil {
			return err
		}
		return r.markAgents(ctx, agents)
	})
}

// markAgents marks those whose source the program can edit: its own, and the project's.
func (r *run) markAgents(ctx context.Context, own []hexrv1.ID) (err error) {
	for _, id := range own {
		err = cmp.Or(err, quarantine.Mark(ctx, r.who.DevDir, id.Tenant+"/"+id.Agent))
	}
	for _, p := range r.place.Projects.At(r.plan.Project) {
		err = cmp.Or(err, quarantine.Mark(ctx, r.who.DevDir, p.Agent))
	}
	return err
}

// confirmRoles refuses identities that a script's source has gained since the user confirmed it. --as confirms a script, and so
// does the first sandbox of both the directory and the agent, before which no program could edit it.
func (r *run) confirmRoles(script string, confirmed sandbox.Scripts, first bool) error {
	if r.ids == "" { // the shell chose the identity
		return nil
	}
	ids := identities(r.ids)
	if r.As != "" {
		if declared, imported, _ := sourcecode.DeclaredAgent(r.Command); slices.Equal(identities(declared), ids) {
			confirmed[script] = ids
		} else if declared == "" || imported && caller.AgentOf(declared) != caller.AgentOf(r.ids) {
			delete(confirmed, script) // its decorator was removed
		}
		return nil
	}
	allowed, known := confirmed[script]
	if !known {
		allowed = r.usualIdentities()
	}
	if !first && slices.ContainsFunc(ids, func(id string) bool { return !slices.Contains(allowed, id) }) {
		return exit.Usagef("a sandboxed program can edit the files that chose its roles, and these are new for %q. To confirm them, add --as %s once",
			script, hexrv1.Printable(r.ids))
	}
	if r.declared {
		confirmed[script] = ids
	}
	return nil
}

// usualIdentities returns those that the agent's programs get without declaring any.
func (r *run) usualIdentities() []string {
	agent := caller.AgentOf(r.ids)
	project, _ := r.place.Nearest().Of(agent)
	return identities(strings.Join(append([]string{agent}, project.Roles...), ","+agent+"/"))
}

// identities returns those that a value of --as gives a program, sorted.
func identities(as string) (ids []string) {
	for id := range strings.SplitSeq(caller.WithMain(as), ",") {
		if id == caller.AgentOf(id) {
			id += "/main"
		}
		ids = append(ids, id)
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

package caller

import (
	"context"
	"os"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/egress"
)

// FindOuter returns the value of c.Outer, and tells the user if the working directory belongs to another project. advice says how
// to choose that project, with %s for its agent. FindOuter never fails: the command's own calls report an unusable identity.
func (cfg Config) FindOuter(ctx context.Context, c Caller, advice string) devproject.Outer {
	_, inRun := os.LookupEnv(egress.RunVariablesEnv) // not set by `hexrd dev exec`, whose user has named the agent
	if !inRun || c.DevDir == "" || !c.Inherited() || devproject.InSandbox() {
		return devproject.Outer{}
	}
	w, err := LoadWorkplace()
	if err != nil {
		return devproject.Outer{}
	}
	held, err := c.Identities(ctx)
	if err != nil {
		return devproject.Outer{}
	}
	outer := w.Projects.Outer(AgentOf(held[0].String()), w.Dir)
	if outer.Local != "" {
		cfg.Say("using %s, the agent of the outer `hexrd run`. For this directory's project, "+advice, outer.Agent, outer.Local)
	} else if outer.Agent != "" {
		outer.Fresh, _, _ = w.DefaultAgent(ctx, nil) // without projects, it calls no cluster, and cannot fail
	}
	return outer
}

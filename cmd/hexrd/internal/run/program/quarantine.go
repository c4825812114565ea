package program

import (
	"cmp"
	"context"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
)

// Agents returns one identity of each agent that the program runs as in the dev cluster.
func (a *Access) Agents() (agents []hexrv1.ID) {
	for _, r := range a.roles {
		if !slices.ContainsFunc(agents, func(id hexrv1.ID) bool { return id.Scope() == r.id.Scope() }) {
			agents = append(agents, r.id)
		}
	}
	return agents
}

// quarantined returns the paths of the values that must not become variables, and tells the user. It fails if the user asked
// for one of them. names are the results' variables.
func (a *Access) quarantined(ctx context.Context, names []string, results []client.Result) (held []string, _ error) {
	if a.cfg.AllowHeld || !a.inDev() {
		return nil, nil
	}
	var read []*hexrv1.SecretInfo
	for _, r := range results {
		if r.Err == nil {
			read = append(read, &hexrv1.SecretInfo{Path: r.Path, Scope: r.Secret.Scope, Version: r.Secret.Version})
		}
	}
	for _, agent := range a.Agents() {
		paths, err := quarantine.Held(ctx, a.cfg.Caller.DevDir, agent, read...)
		if err != nil {
			return nil, err
		}
		held = append(held, paths...)
	}
	if len(held) == 0 {
		return nil, nil
	}
	advice := quarantine.Advice(cmp.Or(a.roles.main(), a.roles[0]).id, held)
	for i, r := range results {
		if a.isNamed(names[i]) && slices.Contains(held, r.Path) {
			return nil, exit.Usagef("the program cannot get %s: %s", names[i], advice)
		}
	}
	a.Say("left out of the environment: %s", advice)
	return held, nil
}

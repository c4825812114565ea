package program

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
)

// Colleagues share an agent, and each of them can write its secrets. One who stored API_URL would redirect the others' programs.
// So a person's run takes variables and files only from secrets that a provisioner wrote.

var errReplaced = fmt.Errorf("%w: the secret has just been replaced: run the command again", client.ErrUnavailable)

// withholdUnprovisioned removes the secrets that a person's run must not use, and names those that the user asked for.
func (a *Access) withholdUnprovisioned(r *role, all map[string]*hexrv1.SecretInfo) {
	if !caller.IsPersonAsAgent(r.client) {
		return
	}
	asked := slices.Concat(a.cfg.Names, a.flaggedPaths())
	for _, path := range slices.Sorted(maps.Keys(all)) {
		if all[path].GetByProvisioner() {
			continue
		}
		if slices.Contains(asked, path) {
			a.Say("ignoring %s, because a person's run takes only secrets that a provisioner wrote", path)
		}
		delete(all, path)
	}
}

// isListed reports whether a get has returned the version that a list describes. Only the list says who wrote it.
func isListed(s client.Secret, info *hexrv1.SecretInfo) bool {
	return s.Scope == info.GetScope() && s.Version == info.GetVersion()
}

// getForFile reads a secret. In a person's run, it finds only one that a provisioner wrote.
func getForFile(ctx context.Context, c *client.Client, path string) (client.Secret, error) {
	secret, err := calls.Get(ctx, c, path)
	if err != nil || !caller.IsPersonAsAgent(c) {
		return secret, err
	}
	switch all, _, err := calls.ListOwn(ctx, c, &notice.Log{Writer: io.Discard}, path); {
	case err != nil:
		return client.Secret{}, err
	case !all[path].GetByProvisioner():
		return client.Secret{}, client.ErrNotFound
	case !isListed(secret, all[path]):
		return client.Secret{}, errReplaced
	}
	return secret, nil
}

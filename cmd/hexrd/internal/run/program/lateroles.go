package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	brokerfront "github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// The budget for a late role while the cluster is unavailable. Each update of the SVIDs renews it.
const (
	lateRoleTries = 60
	lateRolePause = 2 * time.Second
)

// takesLateRoles reports whether the program gets the roles that arrive after its start. With --only it has no identity, and so no roles.
func (a *Access) takesLateRoles() bool { return a.Agent.MayGainRoles() && len(a.cfg.Only) == 0 }

// lateRoles adds roles to a front that already serves.
type lateRoles struct {
	front  front // as it was when the program started
	server *brokerfront.Front
	served roles
	upkeep sync.WaitGroup
}

func newLateRoles(f front, server *brokerfront.Front) *lateRoles {
	f.bases, f.URLRules = maps.Clone(f.bases), maps.Clone(f.URLRules) // variablesOf adds to them, while the server reads the originals
	return &lateRoles{front: f, server: server, served: f.roles}
}

// watch takes up each of the agent's roles when its SVID arrives, until ctx ends.
func (l *lateRoles) watch(ctx context.Context) {
	defer l.upkeep.Wait()
	l.front.Agent.WatchOtherIdentities(ctx, func(svid spiffeid.ID) {
		if slices.ContainsFunc(l.served, func(r *role) bool { return r.svid == svid }) {
			return
		}
		err := l.takeUp(ctx, svid)
		for try := 1; try < lateRoleTries && errors.Is(err, client.ErrUnavailable) && sleep.For(ctx, lateRolePause); try++ {
			err = l.takeUp(ctx, svid)
		}
		if err != nil && ctx.Err() == nil {
			l.front.Say("%s cannot use hidden keys: %v", svid.Path(), err)
		}
	})
}

func (l *lateRoles) takeUp(ctx context.Context, svid spiffeid.ID) error {
	r, err := l.front.dialNewRole(ctx, l.served, svid)
	if r == nil {
		return err
	}
	defer func() { _ = r.client.Close() }() // its tokens come from the Workload API
	all, _, err := calls.ListOwn(ctx, r.client, l.front.Log)
	if err != nil {
		return err
	}
	for path, secret := range all {
		if !l.reaches(secret) {
			l.front.Say("%s cannot use the hidden %s until the program restarts: no role had a key for that service at its start", r.id.Path, path)
			delete(all, path)
		}
	}
	r.secrets = agentSecrets{all: all, chosen: map[string]string{}}
	l.front.chooseVariables(&r.secrets)
	return l.serve(ctx, r)
}

// reaches reports whether the program's environment, which can no longer change, leads all requests with a secret to the front.
func (l *lateRoles) reaches(secret *hexrv1.SecretInfo) bool {
	if targets.Database(secret.GetBinding()) != nil {
		return l.front.Postgres != nil
	}
	routed := boundServices(l.front.roles.brokered())
	return !slices.ContainsFunc(boundServices([]*hexrv1.SecretInfo{secret}), func(service string) bool { return !slices.Contains(routed, service) })
}

// serve routes a role's placeholders, and only then gives them to the program.
func (l *lateRoles) serve(ctx context.Context, r *role) error {
	// A process that found no file uses untagged placeholders for its lone role, so those must not move to main.
	if _, err := os.Stat(l.front.rolesFile.path); err != nil {
		return fmt.Errorf("the file in %s is missing, so restart the program: %w", rolesEnv, err)
	}
	all := slices.Concat(l.served, roles{r})
	own, err := l.front.routeOf(ctx, r)
	if err != nil {
		return err
	}
	untagged, err := l.front.untaggedRoute(ctx, all)
	if err != nil {
		return err
	}
	tag, _ := l.front.tagPlaceholders(r, l.front.variablesOf(r.secrets))
	l.route(ctx, tag, own)
	l.route(ctx, "", untagged)
	l.served = all
	return l.front.rolesFile.write()
}

func (l *lateRoles) route(ctx context.Context, tag string, route brokerfront.Config) {
	upkeep := l.server.SetRole(tag, route)
	l.upkeep.Go(func() { upkeep(ctx) })
}

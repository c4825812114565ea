package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

// Check skips the entries that exist, and marks those that the cluster would refuse. It can't foresee a full quota.
func (p *Plan) Check(ctx context.Context, c *client.Client) error {
	present, err := program.Patiently(ctx, func() (presence, error) { return p.survey(ctx, c) })
	if err != nil {
		return err
	}
	for _, e := range p.Pending() {
		switch s := present.secrets[e.Path]; {
		case !p.cfg.Replace && s.GetDeletedAt() != nil: // a put would destroy its versions
			e.Skipped = "it is deleted, and can still be undeleted"
		case !p.cfg.Replace && s != nil && !s.GetDestroyed():
			e.Skipped = "it exists"
		default:
			e.Err = present.obstacles[e.Path]
		}
	}
	return p.rehearse(ctx, c, present)
}

// presence is what the cluster has under the import's prefix, by path.
type presence struct {
	secrets   map[string]*hexrv1.SecretInfo // in the import's scope
	obstacles map[string]error              // to a calling agent's put
	brokered  map[string]bool               // a put may inherit a binding
}

func (p *Plan) survey(ctx context.Context, c *client.Client) (presence, error) {
	found := presence{map[string]*hexrv1.SecretInfo{}, map[string]error{}, map[string]bool{}}
	who, err := c.WhoAmI(ctx)
	if err != nil || len(p.Pending()) == 0 {
		return found, err
	}
	scope, isAgent := p.cfg.Scope, who.GetClass() == "agent"
	if isAgent {
		scope = cmp.Or(scope, hexrv1.SplitID(who.GetTakenFor()).Scope())
	}
	for s, err := range c.List(ctx, client.ListOptions{Scope: scope, Prefix: p.cfg.Prefix, PageSize: 1000, IncludeDeleted: true}) {
		if err != nil {
			return found, err
		}
		found.secrets[s.GetPath()], found.brokered[s.GetPath()] = s, s.GetBinding() != nil
	}
	if !isAgent {
		return found, p.surveyBroader(ctx, c, found)
	}
	for s, err := range c.List(ctx, client.ListOptions{Prefix: p.cfg.Prefix, PageSize: 1000, IncludeDeleted: true}) {
		switch {
		case err != nil:
			return found, err
		case s.GetByProvisioner() || s.GetBinding() != nil:
			found.obstacles[s.GetPath()] = fmt.Errorf("a provisioner put it in %s, so an agent can't replace it", s.GetScope())
		case s.GetScope() == who.GetScopes()[0] && s.GetScope() != found.secrets[s.GetPath()].GetScope():
			found.obstacles[s.GetPath()] = fmt.Errorf("the secret with this path in %s would shadow it", s.GetScope())
		}
	}
	return found, nil
}

// surveyBroader finds the bindings of the agent's and the tenant's scope, which a provisioner's put in a narrower one inherits.
func (p *Plan) surveyBroader(ctx context.Context, c *client.Client, found presence) error {
	agent := hexrv1.SplitID(p.cfg.Scope)
	for _, id := range []hexrv1.ID{agent, {TrustDomain: agent.TrustDomain, Tenant: agent.Tenant}} {
		if id.Scope() == p.cfg.Scope {
			continue
		}
		for s, err := range c.List(ctx, client.ListOptions{Scope: id.Scope(), Prefix: p.cfg.Prefix, PageSize: 1000, IncludeDeleted: true}) {
			if err != nil {
				return err
			}
			if s.GetBinding() != nil {
				found.brokered[s.GetPath()] = true
			}
		}
	}
	return nil
}

// rehearse asks the cluster about the few puts that stand for all: the largest that fits, an object, and each that would inherit a binding.
func (p *Plan) rehearse(ctx context.Context, c *client.Client, present presence) error {
	pending := p.Pending()
	slices.SortStableFunc(pending, func(a, b *Entry) int { return cmp.Compare(len(b.Value), len(a.Value)) })
	var sizeFits, objectsWork bool
	for _, e := range pending {
		if sizeFits && (objectsWork || !e.object) && !present.brokered[e.Path] {
			continue
		}
		switch err := program.RehearsePut(ctx, c, e.Path, e.Value, p.options(e)); {
		case err == nil:
			sizeFits, objectsWork = true, objectsWork || e.object
		case errors.Is(err, client.ErrInvalid):
			e.Err = err
		default:
			return fmt.Errorf("%s: %w", e.Path, err)
		}
	}
	return nil
}

package importer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Copy is an import of a laptop's agent into another cluster. No value reaches that cluster before the first Plan.Write, and no
// hidden key is read before ReadKeys.
type Copy struct {
	Laptop
	// Scopes has the roles before the agent. A put would otherwise inherit from a secret that the same import has just stored.
	Scopes []*ScopeCopy
}

// ScopeCopy is the part of a Copy for one scope.
type ScopeCopy struct {
	*Plan
	role  string // or allRoles
	found survey
}

// PlanCopy lists what the agent has, and checks it against cfg.Scope, which is an agent's scope in the cluster of c.
func (l Laptop) PlanCopy(ctx context.Context, c *client.Client, cfg Config) (*Copy, error) {
	byRole, err := l.read(ctx)
	if err != nil {
		return nil, err
	}
	all, prefix := &Copy{Laptop: l}, strings.TrimSuffix(cfg.Scope, allRoles)
	roles := slices.Sorted(maps.Keys(byRole)) // allRoles is first
	for _, role := range slices.Concat(roles[1:], roles[:1]) {
		if len(byRole[role]) == 0 {
			continue
		}
		cfg.Scope = prefix + role
		s := &ScopeCopy{Plan: NewPlan(byRole[role], cfg), role: role}
		if err := s.checkDestination(ctx, c); err != nil {
			return nil, fmt.Errorf("%w. Nothing was imported", err)
		}
		all.Scopes = append(all.Scopes, s)
	}
	return all, nil
}

func (s *ScopeCopy) checkDestination(ctx context.Context, c *client.Client) (err error) {
	if s.found, err = calls.Patiently(ctx, func() (survey, error) { return newSurvey(ctx, c, s.cfg) }); err != nil {
		return err
	}
	pending := s.Pending()
	for _, e := range pending {
		e.before, e.limitBefore = s.found.own[e.Path], s.found.inheritedLimit(e.Path)
		e.routine = true // s.rehearse takes the place of the plan's
	}
	if err := s.check(ctx, c, s.found); err != nil {
		return err
	}
	for _, e := range s.Pending() {
		if old := s.overridden(e); old != nil && !s.cfg.Replace {
			e.Skipped = "it would override the one in " + old.GetScope()
		}
	}
	for _, e := range pending {
		if old := s.overridden(e); e.Skipped != "" && e.binding != nil && old != nil && old.GetBinding() == nil && old.GetRole() == nil {
			e.Skipped += ", and agents can read that value. To hide the key, run this command with --replace"
		}
		if e.Skipped != "" && (e.binding == nil || !sameTargets(e.binding, s.found.inherited(e.Path))) {
			s.keepServersOf(e)
		}
	}
	s.updatePlaceholders()
	return s.rehearse(ctx, c)
}

// overridden returns the secret that programs at the destination get now, and would no longer get after an entry's put, or nil.
func (s *ScopeCopy) overridden(e *Entry) *hexrv1.SecretInfo {
	if i := slices.IndexFunc(s.found.all[e.Path], isLive); i >= 0 {
		return s.found.all[e.Path][i]
	}
	return nil
}

// inheritedLimit returns the limit that a hidden key would have after its put.
func (found survey) inheritedLimit(path string) *hexrv1.Limit {
	for _, s := range found.all[path] {
		if s.GetBinding() != nil || s != found.own[path] && calls.DecidesBinding(s) {
			return s.GetLimit()
		}
	}
	return nil
}

// updatePlaceholders gives a variable such as AUTH=Bearer PLACEHOLDER the placeholder that the key has at the destination.
func (s *ScopeCopy) updatePlaceholders() {
	pending := s.Pending()
	for _, e := range pending {
		if !e.hasPlaceholder {
			continue
		}
		laptop := envfiles.Secrets{}
		for _, key := range s.Entries {
			if key.origin.GetBinding() != nil {
				laptop[key.Path] = key.origin
			}
		}
		e.Value = []byte(laptop.ReplacePlaceholders(string(e.Value), func(p envfiles.Placeholder) string {
			binding := s.found.inherited(p.Name)
			if i := slices.IndexFunc(pending, func(key *Entry) bool { return key.Path == p.Name && key.binding != nil }); i >= 0 {
				binding = pending[i].binding
			}
			if binding == nil {
				e.Skipped = "it has the placeholder of " + p.Name + ", which would not be a hidden key in this scope"
			}
			return targets.Placeholder(p.Name, binding)
		}))
	}
}

// rehearse is Plan.rehearse with fillers, because the user has not yet agreed to send any value.
func (s *ScopeCopy) rehearse(ctx context.Context, c *client.Client) error {
	pending, trial := s.Pending(), &Plan{cfg: s.cfg}
	for _, e := range pending {
		filler := &Entry{Path: e.Path, Labels: e.Labels, binding: e.binding, Value: bytes.Repeat([]byte("0"), len(e.Value))}
		if e.binding.GetExchange().GetKind() == hexrv1.Exchange_GITHUB_APP { // it takes only a private key
			filler.binding = onlyTargets(e.binding)
		}
		trial.Entries = append(trial.Entries, filler)
	}
	err := trial.rehearse(ctx, c, s.found)
	for i, filler := range trial.Entries {
		pending[i].Err = filler.Err
	}
	return err
}

// Listing returns the table of what the scope is about to get, or "" if that is nothing.
func (s *ScopeCopy) Listing() string {
	var shown []*Entry
	var replaced []string
	for _, e := range s.Pending() {
		row := *e
		row.binding, row.unfilled = cmp.Or(e.binding, s.found.inherited(e.Path)), false // a hidden key stays hidden
		if limit := e.limitAfter(); limit != nil {
			row.terms += "; " + limit.Text()
		}
		if end := e.origin.GetExpiresAt(); end != nil {
			row.terms += "; until " + end.AsTime().Local().Format(time.DateTime)
		}
		if shown = append(shown, &row); s.overridden(e) == nil && e.before.GetDeletedAt() == nil {
			continue
		}
		if replaced = append(replaced, e.Path); e.limitBefore != nil && !proto.Equal(e.limitBefore, e.limitAfter()) {
			replaced[len(replaced)-1] += " (and its limit: " + e.limitBefore.Text() + ")"
		}
	}
	if len(shown) == 0 {
		return ""
	}
	list := func(names []string) string { return strings.Join(names, ", ") }
	text := "\n" + s.cfg.Scope + " gets:\n" + table(shown, &rewrite{stored: &Plan{}}, list, "")
	if len(replaced) > 0 {
		text += "  This replaces " + list(replaced) + ".\n\n"
	}
	return text
}

// IsEmpty reports whether the agent has neither secrets nor variables of its own, as when its name was mistyped.
func (c *Copy) IsEmpty() bool {
	isOwn := func(e *Entry) bool { return e.origin == nil || hexrv1.SplitID(e.origin.GetScope()).Agent != "" }
	return !slices.ContainsFunc(c.Scopes, func(s *ScopeCopy) bool { return slices.ContainsFunc(s.Entries, isOwn) })
}

// ReadKeys reads the hidden keys of the pending entries, as `hexrd project restore` does.
func (c *Copy) ReadKeys(ctx context.Context) error {
	lock, err := envfiles.Lock(ctx, c.DevDir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	for _, s := range c.Scopes {
		if err := c.readKeys(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (c *Copy) readKeys(ctx context.Context, s *ScopeCopy) error {
	keys := slices.DeleteFunc(s.Pending(), func(e *Entry) bool { return e.binding == nil })
	if len(keys) == 0 {
		return nil
	}
	reader, err := envfiles.OpenReader(ctx, c.DevDir, c.identity(s.role), dev.CopyBroker)
	if err != nil {
		return err
	}
	defer reader.Close()
	for _, e := range keys {
		used, err := reader.Use(ctx, e.origin)
		if err == nil && used.Version != e.origin.GetVersion() { // its binding may not be the listed one
			err = errors.New("it has changed since it was listed: run the command again")
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", e.Path, err)
		}
		e.Value = []byte(cmp.Or(used.Value.Text(), used.ExchangeSecret.Text()))
	}
	return nil
}

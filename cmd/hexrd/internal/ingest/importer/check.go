package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/presets"
)

// Check applies the rule for secrets that exist, and marks the entries that the cluster would refuse. It can't foresee a full quota.
func (p *Plan) Check(ctx context.Context, c *client.Client) error {
	if len(p.Pending()) == 0 {
		return nil
	}
	found, err := calls.Patiently(ctx, func() (survey, error) { return newSurvey(ctx, c, p.cfg) })
	if err != nil {
		return err
	}
	if err := p.check(ctx, c, found); err != nil {
		return err
	}
	p.refuseCopies(found)
	p.findKnownKeys(found)
	return p.checkOuter(ctx, c, found)
}

// findKnownKeys fills in ReadableKeys. An agent cannot hide a key, so it has nothing to choose.
func (p *Plan) findKnownKeys(found survey) {
	for _, e := range p.Pending() {
		if found.process != "" || isLive(found.own[e.Path]) || cmp.Or(e.binding, found.inherited(e.Path)) != nil {
			continue
		}
		parts := []Entry{*e}
		if e.object {
			parts = e.flatten(true)
		}
		for _, part := range parts {
			if v := p.Variable(&part); visibility.KnownService(v).Name != "" {
				v.Name = part.Path
				p.ReadableKeys, p.HasKeyInField = append(p.ReadableKeys, v), p.HasKeyInField || e.object
			}
		}
	}
}

// refuseCopies marks the readable variables that hold a key which stays hidden, as AUTH=Bearer ${OPENAI_API_KEY} does.
func (p *Plan) refuseCopies(found survey) {
	pending := p.Pending()
	readable := slices.DeleteFunc(slices.Clone(pending), func(e *Entry) bool { return found.inherited(e.Path) != nil })
	values := make([]parsedValue, len(readable))
	for i, e := range readable {
		values[i] = parseValue(string(e.Value))
	}
	for _, key := range pending {
		binding := found.inherited(key.Path)
		if key.At.Line == 0 || key.unfilled || binding == nil {
			continue
		}
		hidden := parseValue(string(key.Value))
		for i, e := range readable {
			if !values[i].reveals(hidden) {
				continue
			}
			isSetting := targets.Database(binding) != nil && visibility.Judge(p.Variable(e)).Kind == visibility.Plain // a user may be named as its password
			if !isSetting {
				e.Err = fmt.Errorf("it would be a readable copy of %s, which is hidden. Remove the line, or import with --hide, which stores the placeholder there", key.Path)
			}
		}
	}
}

func (p *Plan) check(ctx context.Context, c *client.Client, found survey) error {
	for _, e := range p.Pending() {
		switch s := found.own[e.Path]; {
		case !p.cfg.Replace && s.GetDeletedAt() != nil: // a put would destroy its versions
			e.Skipped = "it is deleted, and can still be undeleted"
		case !p.cfg.Replace && s != nil && !s.GetDestroyed():
			e.Skipped = "it exists"
		case p.cfg.Compare && found.process != "" && holds(ctx, c, s, e.Value):
			e.Unchanged, e.Stored = true, &hexrv1.PutResponse{Path: e.Path, Version: s.GetVersion(), Scope: s.GetScope(), CreatedAt: s.GetCreatedAt()}
		case e.isEmpty() && !p.isServerOfKey(e) && slices.ContainsFunc(found.all[e.Path], hasValue):
			e.Skipped = emptySkipped
		case e.hasEmptyField() && slices.ContainsFunc(found.all[e.Path], hasValue): // skipping it would silently keep an old password
			e.Err = errors.New("one of its fields is empty, and could replace a stored value. Remove that field from the source, or import with --split")
		case found.wouldLoseToSample(e):
			e.Skipped = sampleSkipped
		case visibility.IsWord(string(e.Value)) && e.binding == nil && targets.IsHTTPKey(found.inherited(e.Path)):
			e.Err = errors.New("it would stay hidden, but " + visibility.WordRule + ". To let agents read it, put it with --broker none")
		case found.process != "" && e.writer == nil:
			e.Err = found.obstacle(e.Path)
		case !e.commented:
			if err := presets.Misdirected(cmp.Or(e.binding, found.inherited(e.Path)), p.Variable(e).Beside, os.Getenv); err != nil {
				e.Err = fmt.Errorf("it %w", err)
			}
		}
	}
	p.keepServers()
	for _, e := range p.Pending() {
		p.noteReplaced(e, found.own[e.Path])
	}
	return p.rehearse(ctx, c, found)
}

// isServerOfKey reports whether an entry names the server of a key in the same import. If it is empty, that key is for the public
// service, so the stored server must not stay.
func (p *Plan) isServerOfKey(e *Entry) bool {
	folder := p.folder(e)
	return slices.ContainsFunc(presets.All, func(service presets.Service) bool {
		hasKey := func(name string) bool { return p.folders[folder][name] != "" }
		return slices.Contains(service.ServerVariables(), e.Path[len(folder):]) && slices.ContainsFunc(service.Keys, hasKey)
	})
}

// keepServers skips the server variables beside a skipped key. Otherwise a program would send the stored key to the template's server.
func (p *Plan) keepServers() {
	for _, key := range p.Entries {
		if key.Skipped == sampleSkipped || key.Skipped == emptySkipped {
			p.keepServersOf(key)
		}
	}
}

func (p *Plan) keepServersOf(key *Entry) {
	name := key.Path[len(p.folder(key)):]
	service, _ := presets.Of(name)
	for _, variable := range service.In(name).ServerVariables() {
		if e := p.find(p.folder(key) + variable); e != nil && !e.Unchanged {
			e.Skipped = "the stored " + name + " stays, and may be for another server. To change the server, use `hexrd put`"
		}
	}
}

// holds reports whether a lasting secret has that value. It reads only what the agent has put itself, which is never a canary.
func holds(ctx context.Context, c *client.Client, s *hexrv1.SecretInfo, value []byte) bool {
	if !isLive(s) || s.GetByProvisioner() || s.GetExpiresAt() != nil || s.GetSize() != uint64(len(value)) {
		return false
	}
	stored, err := calls.Patiently(ctx, func() (client.Secret, error) { return c.Get(ctx, s.GetPath(), client.At{Scope: s.GetScope()}) })
	return err == nil && stored.Text() == string(value)
}

func isLive(s *hexrv1.SecretInfo) bool {
	return s != nil && s.GetDeletedAt() == nil && !s.GetDestroyed()
}

// survey is what the cluster has under the import's prefix, by path.
type survey struct {
	own     map[string]*hexrv1.SecretInfo   // in the import's scope
	all     map[string][]*hexrv1.SecretInfo // that one, then those in the other scopes that affect a put, the narrowest first
	process string                          // the scope of a calling agent's process; empty for other callers
}

func newSurvey(ctx context.Context, c *client.Client, cfg Config) (survey, error) {
	found := survey{own: map[string]*hexrv1.SecretInfo{}, all: map[string][]*hexrv1.SecretInfo{}}
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return found, err
	}
	scopes := calls.ScopeAndBroader(cfg.Scope)
	if who.GetClass() == "agent" {
		found.process, scopes = who.GetScopes()[0], []string{cmp.Or(cfg.Scope, hexrv1.SplitID(who.GetTakenFor()).Scope()), ""}
	}
	for i, scope := range slices.Compact(scopes) {
		for s, err := range c.List(ctx, client.ListOptions{Scope: scope, Prefix: cfg.Prefix, PageSize: 1000, IncludeDeleted: true}) {
			if err != nil {
				return found, err
			}
			if found.all[s.GetPath()] = append(found.all[s.GetPath()], s); i == 0 {
				found.own[s.GetPath()] = s
			}
		}
	}
	return found, nil
}

const emptySkipped = "it is empty, and an empty value never replaces one"

// hasValue reports whether a secret has a value that a put could replace, destroy or shadow.
func hasValue(s *hexrv1.SecretInfo) bool { return !s.GetOnlyBinding() }

const sampleSkipped = "it, or one of its fields, looks like a template's sample, which never replaces a value. If it is real, use `hexrd put`"

// wouldLoseToSample reports whether a sample would replace a value, destroy a deleted one, or shadow one in a broader scope.
func (found survey) wouldLoseToSample(e *Entry) bool {
	return slices.ContainsFunc(found.all[e.Path], func(s *hexrv1.SecretInfo) bool {
		return hasValue(s) && e.HasSample(visibility.Of(s) == visibility.Setting)
	})
}

// obstacle returns the refusal that the calling agent's put would get.
func (found survey) obstacle(path string) error {
	for _, s := range found.all[path] {
		code, narrower := codes.FailedPrecondition, s.GetScope() == found.process
		if s.GetScope() == found.own[path].GetScope() {
			code, narrower = codes.PermissionDenied, false
		}
		switch {
		case narrower && !s.GetOnlyBinding():
			return &client.Error{Code: code, Message: "the secret with this path in " + s.GetScope() + " would shadow it"}
		case !narrower && (s.GetByProvisioner() || s.GetBinding() != nil):
			return &client.Error{Code: code, Message: "a provisioner put it in " + s.GetScope() + ", so an agent can't replace it"}
		}
	}
	return nil
}

// inherited returns the binding that a provisioner's put would inherit, or nil.
func (found survey) inherited(path string) *hexrv1.Binding {
	for _, s := range found.all[path] {
		if s.GetScope() != found.process && calls.DecidesBinding(s) {
			return s.GetBinding()
		}
	}
	return nil
}

// rehearse asks the cluster about the few puts that stand for all: the largest that fits, an object, and each that has or inherits a binding.
func (p *Plan) rehearse(ctx context.Context, c *client.Client, found survey) error {
	pending := p.Pending()
	slices.SortStableFunc(pending, func(a, b *Entry) int { return cmp.Compare(len(b.Value), len(a.Value)) })
	var sizeFits, objectsWork bool
	for _, e := range pending {
		if e.routine || sizeFits && (objectsWork || !e.object) && cmp.Or(e.binding, found.inherited(e.Path)) == nil {
			continue
		}
		switch err := calls.RehearsePut(ctx, cmp.Or(e.writer, c), e.Path, e.Value, p.options(e)); {
		case err == nil:
			sizeFits, objectsWork = true, objectsWork || e.object
		case errors.Is(err, client.ErrInvalid):
			e.Err = err
		default:
			return e.locate(err)
		}
	}
	return nil
}

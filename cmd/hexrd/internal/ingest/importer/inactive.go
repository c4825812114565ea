package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/dev"
)

// A user switches between two keys by moving a # from one line to the other. So each key that was pasted has its own placeholder,
// and the keys that are not in use are stored as inactive ones.

// keyReader opens an envfiles.Reader when it is first needed. Most imports of a rewritten file read no key.
type keyReader struct {
	devDir, agent string
	open          *envfiles.Reader // nil: not yet
}

func (r *keyReader) read(ctx context.Context, key *hexrv1.SecretInfo) (value string, err error) {
	if r.open == nil {
		if r.open, err = envfiles.OpenReader(ctx, r.devDir, r.agent+"/"+dev.ImportBroker, dev.ImportBroker); err != nil {
			return "", err
		}
	}
	if value, err = r.open.Read(ctx, key); err != nil {
		return "", fmt.Errorf("read %s: %w", key.GetPath(), err)
	}
	return value, nil
}

func (r *keyReader) close() {
	if r.open != nil {
		r.open.Close()
	}
}

func (p planner) secrets() envfiles.Secrets { return p.kept.All }

// activate gives each variable whose line has the placeholder of one of its inactive keys that key, as if the user had pasted it.
// It returns planner.activated.
func (p planner) activate(ctx context.Context) (map[string]*hexrv1.SecretInfo, error) {
	activated := map[string]*hexrv1.SecretInfo{}
	for _, part := range p.env.Parts() {
		for _, found := range p.secrets().Placeholders(part.Text) {
			if !p.inDev() || !part.Active || !found.IsInactive() {
				continue
			}
			if found.Name != part.Name || !found.IsAllOf(part.Text) {
				return nil, errors.New(envfiles.MisplacedInactive(part, found))
			}
			if found.Key.GetDestroyed() {
				return nil, fmt.Errorf("%s: the key of this placeholder was destroyed. Paste another key over it, or remove the line", part.At)
			}
			key, err := p.reader.read(ctx, found.Key)
			if err != nil {
				return nil, err
			}
			p.env.Set(part.Name, key)
			activated[part.Name] = found.Key
		}
	}
	return activated, nil
}

// checkActivated keeps a file from revealing an inactive key, or from choosing its host. Whoever edited the file may not know the key.
func (p planner) checkActivated(e *Entry, before *hexrv1.Binding) error {
	if p.activated[e.Path] == nil {
		return nil
	}
	if e.binding == nil {
		return fmt.Errorf("has the placeholder of a key that hexrd cannot hide on this line: %s. To get the key back, see docs/leaving.md", e.advice)
	}
	for _, t := range e.binding.GetTargets() {
		isKnown := slices.ContainsFunc(before.GetTargets(), func(old *hexrv1.Target) bool { return proto.Equal(old, t) })
		if e.commented && !isKnown && !p.allows(t.GetHost()) {
			return fmt.Errorf("is hidden, and its comment sends it to %s. If you trust that host, add --allow-host %[1]s", t.GetHost())
		}
	}
	return nil
}

func (e *Entry) bringsKey() bool { return e.binding != nil && e.Value != nil && e.Skipped == "" }

// changesKey reports whether an entry gives a variable another hidden key than it has.
func (p planner) changesKey(e *Entry) bool {
	return e != nil && e.bringsKey() && !receipts.Has(p.Dir, p.kept.All[e.Path], e.Value)
}

// randomFor returns the random part for the lead of an entry, or "" to keep that of the stored key.
func (p planner) randomFor(e *Entry) string {
	switch {
	case p.activated[e.Path] != nil:
		return targets.Random(p.activated[e.Path].GetBinding().GetLead())
	case p.rewrites(e.At) && p.changesKey(e):
		return targets.NewRandom()
	}
	return ""
}

// retire keeps each key that the plan replaces as an inactive one, if the files still have its placeholder. A missing file counts
// with its kept text, which a restore would write.
func (p planner) retire(ctx context.Context, w *rewrite, plan *Plan) error {
	missing := p.otherFiles().Missing
	lost := slices.DeleteFunc(p.imported.Parts(), func(part dotenv.Part) bool { return !slices.Contains(missing, part.At.File) })
	for _, part := range slices.Concat(p.env.Parts(), lost) {
		isLost := slices.Contains(missing, part.At.File)
		for _, found := range p.secrets().Placeholders(part.Text) {
			e, old := plan.find(found.Name), found.Key
			if old == nil || found.IsInactive() || !p.rewrites(part.At) && !isLost || !p.changesKey(e) || !p.rewrites(e.At) {
				continue
			}
			if part.Active && !isLost {
				return fmt.Errorf("%s: %s has the placeholder of the %s that this import replaces. To give it the new key, write ${%[3]s} there",
					part.At, part.Name, found.Name)
			}
			if w.retired[found.Name] != "" || old.GetDestroyed() || old.GetRole() != nil || old.GetBinding().GetExchange() != nil {
				continue
			}
			key, err := p.reader.read(ctx, old)
			if err != nil {
				return err
			}
			lead := old.GetBinding().GetLead()
			if targets.Random(lead) == "" {
				lead = targets.NewRandom()
			}
			w.retired[found.Name] = p.addInactive(w, dotenv.Variable{At: part.At, Name: found.Name, Value: key}, lead)
		}
	}
	return nil
}

// moveSpares makes an inactive key of each key in a comment or on an overridden line, unless w replaces it already.
func (p planner) moveSpares(w *rewrite, plan *Plan) {
	isHidden := func(name string) bool {
		return p.secrets().IsHidden(name) || plan.find(name) != nil && plan.find(name).binding != nil
	}
	for _, spare := range envfiles.Spares(p.env, isHidden) {
		switch {
		case !p.rewrites(spare.At), w.keys.has(spare.Value):
		case !spare.IsKey:
			w.left = append(w.left, spare.Variable)
		default:
			placeholder := p.addInactive(w, spare.Variable, targets.Lead(spare.Value, nil, nil))
			w.keys = append(w.keys, movedKey{name: spare.Name, value: spare.Value, placeholder: placeholder, inactive: true})
		}
	}
}

// addInactive plans the put of an inactive key, and returns its placeholder.
func (p planner) addInactive(w *rewrite, v dotenv.Variable, lead string) string {
	e := Entry{At: v.At, Value: []byte(v.Value), binding: envfiles.InactiveBinding(lead)}
	e.Path = envfiles.FreeInactivePath(v.Name, func(path string) bool {
		stored := p.kept.All[path]
		isLeftOver := stored.GetBinding().GetLead() == lead // from an import that was interrupted
		return stored != nil && !isLeftOver || slices.ContainsFunc(w.inactive, func(other Entry) bool { return other.Path == path })
	})
	w.inactive = append(w.inactive, e)
	return targets.Placeholder(v.Name, e.binding)
}

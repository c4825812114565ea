package importer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"buf.build/go/protovalidate"
	"golang.org/x/time/rate"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
)

const (
	maxPath    = 512
	maxSetting = 2 << 10
	maxValue   = 1 << 20 // of any cluster
	// These are below the defaults of rate_per_second and in_flight_max.
	putsPerSecond = 800
	putsInFlight  = 128
)

// ErrPath is the error of an entry whose path no cluster accepts.
var ErrPath = errors.New("not a valid path: use up to 512 letters, digits, '.', '_', '-' and '/', with no empty, '.' or '..' segment")

// Config says where and how entries are stored.
type Config struct {
	Scope, Prefix string
	Split         bool // store each field as PATH/FIELD
	MapNames      bool // turn names that are not valid paths into ones that are
	Replace       bool // add a version to secrets that exist
	Compare       bool // but not if a calling agent can tell that the value is unchanged

	Outer  devproject.Outer // decides which files may replace values
	DevDir string           // has the receipts of its hidden keys
}

// Plan holds the secrets of an import, sorted by path. Each is skipped, is unchanged, has an error, or is pending.
type Plan struct {
	Entries []*Entry
	// ReadableKeys are the new keys of known services that a provisioner would store readable. Check finds them.
	ReadableKeys  []visibility.Variable // named by their paths
	HasKeyInField bool                  // one of them is a field, and has the path that Split would give it

	cfg     Config
	folders map[string]map[string]string // the values that may be settings, by folder and name
}

// NewPlan makes the checks that need no cluster. Check makes the others.
func NewPlan(source []Entry, cfg Config) *Plan {
	p, uses := &Plan{cfg: cfg, folders: map[string]map[string]string{}}, map[string]int{}
	for _, whole := range source {
		for _, e := range whole.flatten(cfg.Split) {
			e.place(cfg)
			p.Entries = append(p.Entries, &e)
			if folder := p.folder(&e); len(e.Value) <= maxSetting {
				if p.folders[folder] == nil {
					p.folders[folder] = map[string]string{}
				}
				p.folders[folder][e.Path[len(folder):]] = string(e.Value)
			}
			if e.Skipped == "" {
				uses[e.Path]++
			}
		}
	}
	slices.SortStableFunc(p.Entries, func(a, b *Entry) int { return cmp.Compare(a.Path, b.Path) })
	for _, e := range p.Pending() {
		if e.Err = e.validate(); uses[e.Path] > 1 {
			e.Err = errors.New("several secrets would get this path: import them separately, with --prefix")
		}
	}
	return p
}

func (e *Entry) validate() error {
	switch unresolved := e.unresolved(); {
	case !IsPath(e.Path):
		return ErrPath
	case len(e.Value) > maxValue:
		return errTooLarge
	case !e.hasPlaceholder && bytes.Contains(e.Value, []byte(hexrv1.PlaceholderMark)):
		return errors.New("it contains a `hexrd run` placeholder, not a key (see docs/leaving.md)")
	case bytes.Contains(e.Value, []byte("ENC[AES256_GCM,")):
		return errors.New("it is encrypted: import the output of `sops decrypt`")
	case unresolved != "":
		return fmt.Errorf("it is %s: import the real value", unresolved)
	case len(e.Labels) > 0 && protovalidate.Validate(&hexrv1.PutRequest{Path: e.Path, Metadata: e.Labels}) != nil:
		return errors.New("its custom metadata exceeds the limits of labels: 16 pairs, 64 bytes a name, 256 bytes a value")
	}
	return nil
}

// Pending returns the entries that Write would store.
func (p *Plan) Pending() []*Entry {
	return slices.DeleteFunc(slices.Clone(p.Entries), func(e *Entry) bool { return e.Skipped != "" || e.Unchanged || e.Err != nil })
}

// Variable returns an entry with the source's other variables in its folder.
func (p *Plan) Variable(e *Entry) visibility.Variable {
	return visibility.Variable{Name: e.Path[len(p.cfg.Prefix):], Value: string(e.Value), File: p.folders[p.folder(e)]}
}

func (p *Plan) folder(e *Entry) string {
	return e.Path[:max(len(p.cfg.Prefix), strings.LastIndex(e.Path, "/")+1)]
}

func (p *Plan) find(path string) *Entry {
	if i, ok := slices.BinarySearchFunc(p.Entries, path, func(e *Entry, path string) int { return cmp.Compare(e.Path, path) }); ok {
		return p.Entries[i]
	}
	return nil
}

// Err returns the errors of all entries.
func (p *Plan) Err() error {
	var all []error
	for _, e := range p.Entries {
		if e.Err != nil {
			all = append(all, e.locate(e.Err))
		}
	}
	return errors.Join(all...)
}

func (p *Plan) options(e *Entry) client.PutOptions {
	o := client.PutOptions{Scope: p.cfg.Scope, Metadata: e.Labels, Object: e.object, Binding: e.binding}
	if !p.cfg.Replace {
		o.Expected = new(uint64) // somebody may have written it since Check
	}
	return o
}

// Write stores the pending entries in batches, and stops after the first batch with an error. It calls done, in order, for each
// entry that is stored or unchanged, or is skipped after all because another writer came first.
func (p *Plan) Write(ctx context.Context, c *client.Client, done func(*Entry) error) (err error) {
	pace := rate.NewLimiter(putsPerSecond, putsInFlight)
	accepted := slices.DeleteFunc(slices.Clone(p.Entries), func(e *Entry) bool { return e.Skipped != "" || e.Err != nil })
	for batch := range slices.Chunk(accepted, putsInFlight) {
		var puts sync.WaitGroup
		for _, e := range batch {
			if !e.Unchanged {
				puts.Go(func() { e.Err = p.put(ctx, cmp.Or(e.writer, c), pace, e) })
			}
		}
		puts.Wait()
		for _, e := range batch {
			if e.Err != nil {
				err = cmp.Or(err, e.locate(e.Err))
			} else {
				err = cmp.Or(err, done(e))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Incomplete adds to an error of Write how far it got.
func (p *Plan) Incomplete(err error) error {
	stored := slices.DeleteFunc(slices.Clone(p.Entries), func(e *Entry) bool { return e.Stored == nil })
	return fmt.Errorf("%w; %d of %d variables were imported. Fix the cause, then repeat the import", err, len(stored), len(p.Entries))
}

func (p *Plan) put(ctx context.Context, c *client.Client, pace *rate.Limiter, e *Entry) (err error) {
	if err := pace.Wait(ctx); err != nil {
		return err
	}
	if e.origin != nil {
		e.Stored, err = p.putCopy(ctx, c, e)
	} else {
		e.Stored, err = calls.Patiently(ctx, func() (*hexrv1.PutResponse, error) { return c.Put(ctx, e.Path, e.Value, p.options(e)) })
	}
	if calls.Reason(err) == "VERSION_CONFLICT" {
		e.Skipped, err = "it exists", nil
	}
	return err
}

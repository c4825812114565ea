package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/envfiles"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
	"github.com/hexrdev/hexrd/internal/dev"
)

// allRoles is the last segment of an agent's scope, where a role's scope has its name.
const allRoles = "*"

// Laptop is an agent of the dev cluster, as the source of `hexrd import --from dev`.
type Laptop struct {
	DevDir  string
	Agent   string             // TENANT/AGENT
	Project devproject.Project // zero if the agent has none
}

// laptopReader turns what a program gets on the laptop into entries. It reads no hidden key.
type laptopReader struct {
	Laptop
	scope    string   // the agent's
	paths    []string // of all its secrets, since a list may omit the readable ones in folders
	canaries map[secretVersion]bool
}

type secretVersion struct {
	scope, path string
	version     uint64
}

// read returns the entries of each role, and under allRoles those of the agent.
func (l Laptop) read(ctx context.Context) (map[string][]Entry, error) {
	operator, err := dev.Dial(ctx, l.DevDir, "/hexr/operator/dev")
	if err != nil {
		return nil, err
	}
	defer func() { _ = operator.Close() }()
	who, err := calls.WhoAmI(ctx, operator)
	if err != nil {
		return nil, err
	}
	r := laptopReader{Laptop: l, scope: "spiffe://" + hexrv1.SplitID(who.GetTakenFor()).TrustDomain + "/agent/" + l.Agent + "/" + allRoles}
	if r.canaries, err = findCanaries(ctx, operator); err != nil {
		return nil, err
	}
	all, err := calls.Overlapping(ctx, operator, "", r.scope)
	if err != nil {
		return nil, err
	}
	byRole := map[string][]Entry{allRoles: nil}
	for _, s := range all {
		byRole[path.Base(s.GetScope())], r.paths = nil, append(r.paths, s.GetPath())
	}
	for role := range byRole {
		if byRole[role], err = r.entries(ctx, role); err != nil {
			return nil, err
		}
	}
	return byRole, nil
}

// findCanaries searches the audit, because only the row of its put marks a canary. A read would raise the alarm.
func findCanaries(ctx context.Context, operator *client.Client) (map[secretVersion]bool, error) {
	return calls.Patiently(ctx, func() (map[secretVersion]bool, error) {
		canaries := map[secretVersion]bool{}
		for row, err := range operator.AuditQuery(ctx, &hexrv1.QueryRequest{Operation: audit.OpPut.String(), Outcome: audit.Granted.String(), PageSize: 1000}) {
			if err != nil {
				return nil, err
			}
			if slices.Contains(strings.Split(row.GetDetail(), ", "), audit.DetailCanary) {
				canaries[secretVersion{row.GetScope(), row.GetPath(), row.GetVersion()}] = true
			}
		}
		return canaries, nil
	})
}

// identity returns a role's name in the dev cluster. For allRoles, that is a role without secrets of its own.
func (l Laptop) identity(role string) string {
	if role == allRoles {
		role = dev.CopyBroker
	}
	return l.Agent + "/" + role
}

// entries returns a role's own secrets, or for allRoles the shared ones and the variables of the files.
func (r laptopReader) entries(ctx context.Context, role string) (entries []Entry, _ error) {
	stored, err := r.stored(ctx, role)
	if err != nil {
		return nil, err
	}
	files, withoutShell := &envfiles.Files{}, &envfiles.Files{}
	if role == allRoles {
		if files, err = r.files(ctx, stored); err != nil {
			return nil, nothingImported(err)
		}
		if withoutShell, err = envfiles.Read(r.Project, nil); err != nil {
			return nil, nothingImported(err)
		}
	}
	off := envfiles.Secrets(stored.All).SwitchedOff(&files.Env)
	for name, s := range stored.All {
		if role != allRoles && path.Base(s.GetScope()) != role {
			continue
		}
		e := Entry{Path: name, Value: []byte(stored.Plain[name]), Labels: maps.Clone(s.GetMetadata()), Skipped: r.whySkipped(s), object: s.GetObject(), origin: s}
		switch {
		case envfiles.IsInactive(name), slices.Contains(off, name):
			e.Skipped = "the hidden key's line is not in use"
		case e.Skipped != "":
		case s.GetBinding() != nil:
			e.Value, e.binding, e.commented = []byte(standIn), s.GetBinding(), true
		case len(e.Value) == 0:
			e.Skipped = "it is empty, or no variable can hold it"
		}
		entries = append(entries, e)
	}
	for _, v := range files.Variables() {
		s := stored.All[v.Name]
		isStored := s.GetScope() == r.scope && stored.Plain[v.Name] != "" || s.GetBinding() != nil && !slices.Contains(off, v.Name)
		if isStored || environ.IsOwn(v.Name) {
			continue
		}
		e := FromVariable(v)
		switch {
		case v.Value != withoutShell.Get(v.Name): // a line such as A=${MY_TOKEN} must not send that to the team
			e.Skipped = "its value depends on a variable of your shell"
		case v.Value == "":
			e.Skipped = "it is empty"
		}
		entries = append(entries, e)
	}
	r.judge(entries, stored)
	return entries, nil
}

// whySkipped returns why a stored secret stays on the laptop, or "".
func (r laptopReader) whySkipped(s *hexrv1.SecretInfo) string {
	switch {
	case hexrv1.SplitID(s.GetScope()).Agent == "":
		return "it belongs to the tenant " + path.Dir(r.Agent) + ", not to the agent"
	case s.GetDestroyed():
		return "it has expired, or was destroyed"
	case r.canaries[secretVersion{s.GetScope(), s.GetPath(), s.GetVersion()}]:
		return "it is a canary"
	case s.GetRole() != nil:
		return "it is a cloud role, whose provider trusts only the dev cluster (see docs/cloud.md)"
	case s.GetBinding().GetExchange().GetKind() == hexrv1.Exchange_REFRESH_TOKEN:
		return "it is an OAuth grant, which two clusters cannot share (see docs/oauth.md)"
	case s.GetBinding() == nil && (!environ.IsName(s.GetPath()) || environ.IsOwn(s.GetPath())):
		return "it is neither a hidden key nor a variable of the program"
	}
	return ""
}

// stored is calls.ReadStored for one role. It reads only the values that the import takes from that role's scope.
func (r laptopReader) stored(ctx context.Context, role string) (stored calls.Stored, _ error) {
	c, err := dev.Dial(ctx, r.DevDir, "/agent/"+r.identity(role))
	if err != nil {
		return stored, err
	}
	defer func() { _ = c.Close() }()
	stored.Agent, stored.Plain = hexrv1.SplitID(strings.TrimSuffix(r.scope, allRoles)+role), map[string]string{}
	if stored.All, _, err = calls.ListOwn(ctx, c, &notice.Log{Writer: io.Discard}, r.paths...); err != nil {
		return stored, err
	}
	results, err := calls.GetAll(ctx, c, slices.DeleteFunc(slices.Sorted(maps.Keys(stored.All)), func(name string) bool {
		s := stored.All[name]
		return path.Base(s.GetScope()) != role || s.GetBinding() != nil || r.whySkipped(s) != ""
	}))
	if err != nil {
		return stored, err
	}
	for _, got := range results {
		if got.Err != nil {
			return stored, fmt.Errorf("read %s: %w", got.Path, got.Err)
		}
		if stored.All[got.Path].Version = got.Secret.Version; environ.CanHold(got.Path, got.Secret.Text()) { // a put may have followed the list
			stored.Plain[got.Path] = got.Secret.Text()
		}
	}
	held, err := quarantine.Filter(ctx, r.DevDir, stored)
	if err == nil && len(held) > 0 {
		err = nothingImported(errors.New(quarantine.Advice(stored.Agent, held)))
	}
	return stored, err
}

// files reads the project's rewritten files, and refuses what a run would refuse. The variables of its other files are stored.
func (r laptopReader) files(ctx context.Context, stored calls.Stored) (*envfiles.Files, error) {
	project := r.Project
	project.Format = devproject.CurrentFormat // in an older project, a run only warns of a real key or of two different values
	files, err := envfiles.Read(project, environ.Shell())
	if err != nil {
		return nil, err
	}
	if refusals := files.Check(stored, r.DevDir).Refusals; len(refusals) > 0 {
		return nil, errors.New(strings.Join(refusals, "\nhexrd: "))
	}
	if err = files.Distrust(ctx, r.DevDir); len(files.Unreviewed) > 0 {
		err = fmt.Errorf("a sandboxed program may have changed %s. Review the file, and run %s", notice.ShortList(files.Unreviewed), files.ImportCommand())
	}
	return files, err
}

// judge sorts the readable entries into secrets and settings, and skips those that would reveal a hidden key.
func (r laptopReader) judge(entries []Entry, stored calls.Stored) {
	values := map[string]string{}
	for _, e := range entries {
		values[e.Path] = cmp.Or(string(e.Value), values[e.Path])
	}
	finder, advisor := receipts.NewFinder(r.DevDir, maps.Values(stored.All)), planner{Dev: Dev{Dir: r.DevDir}, kept: stored}
	for i := range entries {
		e := &entries[i]
		if e.Skipped != "" || e.binding != nil {
			continue
		}
		e.verdict = visibility.Judge(visibility.Variable{Name: e.Path, Value: string(e.Value), File: values})
		e.advice, e.hasPlaceholder = advisor.adviceFor(e.verdict), strings.Contains(string(e.Value), hexrv1.PlaceholderMark)
		if e.origin == nil && e.group() == visibility.Setting {
			e.Labels = visibility.SettingLabels()
		}
		if keys := finder.Find(string(e.Value)); len(keys) > 0 {
			e.Skipped = "it would be a readable copy of the hidden key " + slices.Min(slices.Collect(maps.Keys(keys)))
		}
	}
}

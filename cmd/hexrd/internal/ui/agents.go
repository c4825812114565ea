package ui

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
)

const (
	indexPages    = 10 // of the audit log, for one page load
	indexPageSize = 1000
	maxScopes     = 10_000
)

// scopeIndex finds the scopes that secrets were stored in. No call lists the tenants, so it reads the puts in the audit log. Each
// update continues where the last one stopped.
type scopeIndex struct {
	mu     sync.Mutex
	found  map[string]bool
	since  *timestamppb.Timestamp // of the query that cursor belongs to
	cursor string
	latest *timestamppb.Timestamp // of the puts so far
}

// update returns the scopes found so far, and whether there may be more. A failure only shortens the list, since the viewer can still type a name.
func (x *scopeIndex) update(ctx context.Context, c *client.Client) (scopes []string, partial bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.found == nil {
		x.found = map[string]bool{}
	}
	partial = true
	for i := 0; i < indexPages && len(x.found) < maxScopes; i++ {
		page, err := c.AuditPage(ctx, &hexrv1.QueryRequest{
			Operation: audit.OpPut.String(), Outcome: audit.Granted.String(), Since: x.since, Cursor: x.cursor, PageSize: indexPageSize,
		})
		for _, r := range page.GetRows() {
			x.found[r.GetScope()], x.latest = true, r.GetTime()
		}
		if x.cursor = page.GetNextCursor(); err != nil || x.cursor == "" {
			x.since, partial = x.latest, err != nil
			break
		}
	}
	return slices.Collect(maps.Keys(x.found)), partial
}

// knownScopes returns the sorted scopes that secrets were stored in, and those of the agents that called recently. Outside a
// dev cluster a provisioner gets none, because it cannot read the audit log. partial reports that the search of the log is unfinished.
func (s *Server) knownScopes(ctx context.Context, v *viewer) (scopes []string, partial bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2) // the page still has to list the secrets
	defer cancel()
	if s.cfg.Dev == nil && v.class() == "operator" {
		scopes, partial = s.scopes.update(ctx, v.client)
	} else if s.cfg.Dev != nil {
		if auditor, err := s.cfg.Dev.Client(ctx, devAuditor); err == nil {
			scopes, partial = s.scopes.update(ctx, auditor)
			_ = auditor.Close()
		}
	}
	rows, _ := v.feed.newest()
	for _, r := range rows {
		if id := hexrv1.SplitID(cmp.Or(r.GetTakenFor(), r.GetCaller())); id.Agent != "" {
			scopes = append(scopes, id.Scope())
		}
		if r.GetPath() != "" && !r.Refused() {
			scopes = append(scopes, r.GetScope())
		}
	}
	if s.cfg.Dev != nil {
		scopes = withoutOwnScopes(scopes)
	}
	slices.Sort(scopes)
	return slices.Compact(scopes), partial
}

// withoutOwnScopes removes the scopes that hexrd itself uses in a dev cluster: the probe's, and those with rewritten files.
func withoutOwnScopes(scopes []string) []string {
	return slices.DeleteFunc(scopes, func(scope string) bool { return readers(scope) == probeAgent || auditreview.InFilesTenant(scope) })
}

// offered returns one ID for each agent or tenant among sorted scopes. An empty tenant selects all.
func offered(scopes []string, tenant string) (ids []hexrv1.ID) {
	for _, scope := range scopes {
		if id := hexrv1.SplitID(scope); id.Tenant != "" && (tenant == "" || id.Tenant == tenant) {
			id.Path = ""
			ids = append(ids, id)
		}
	}
	return slices.Compact(ids)
}

package ui

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/auditreview"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	maxRows   = 5000 // that a feed keeps
	feedPause = time.Second
)

// feed follows the audit and keeps the newest rows that the viewer may see. So the page can show and filter
// them as often as it likes: the cluster records two accesses of the viewer, not one a second.
type feed struct {
	dev     bool // it is a dev cluster
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	rows []*hexrv1.AuditRow // the oldest first
	cut  bool               // there are older ones
	err  error              // why there are no new ones now
}

func (f *feed) start(ctx context.Context, c *client.Client) {
	ctx, f.cancel = context.WithCancel(context.WithoutCancel(ctx))
	f.running.Go(func() { f.follow(ctx, c) })
}

// close ends a feed, also one that was never started.
func (f *feed) close() {
	if f.cancel != nil {
		f.cancel()
	}
	f.running.Wait()
}

// follow reads rows until ctx ends, or the cluster says that the viewer may not.
func (f *feed) follow(ctx context.Context, c *client.Client) {
	req := &hexrv1.TailRequest{}
	for ctx.Err() == nil {
		err := f.begin(ctx, c, req)
		if err == nil {
			err = c.AuditTail(ctx, req, f.add)
		}
		f.mu.Lock()
		f.err = err
		f.mu.Unlock()
		if errors.Is(err, client.ErrDenied) {
			return
		}
		sleep.For(ctx, feedPause)
	}
}

// begin makes the feed start with the newest rows that there are. A page of one row says which ones the nodes have removed.
func (f *feed) begin(ctx context.Context, c *client.Client, req *hexrv1.TailRequest) error {
	if req.From != nil {
		return nil
	}
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	oldest, err := c.AuditPage(ctx, &hexrv1.QueryRequest{PageSize: 1})
	if err != nil {
		return err
	}
	from := max(oldest.GetRemoved(), status.GetAuditSize()-min(status.GetAuditSize(), maxRows))
	req.From = &from
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut = from > 0
	return nil
}

func (f *feed) add(r *hexrv1.AuditRow) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = nil
	for n := len(f.rows); n > 0 && f.rows[n-1].GetIndex() >= r.GetIndex(); n-- { // a recovery has lost these
		f.rows = slices.Clip(f.rows[:n-1]) // pages may still read them
	}
	if f.dev && strings.HasSuffix(r.GetCaller(), "/agent/"+probeAgent+"/main") {
		return nil // the probe's accesses would fill the feed within minutes
	}
	if f.dev {
		r = auditreview.Describe(r)
	}
	if len(f.rows) >= 2*maxRows {
		f.rows = slices.Clone(f.rows[maxRows:])
	}
	f.rows = append(f.rows, r)
	f.cut = f.cut || len(f.rows) > maxRows
	return nil
}

// newest returns the rows that the feed keeps, the oldest first, and why there may be no new ones.
func (f *feed) newest() ([]*hexrv1.AuditRow, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rows[max(0, len(f.rows)-maxRows):], f.err
}

// lacks reports whether the feed may have dropped accesses of that time or later.
func (f *feed) lacks(since time.Time) bool {
	rows, _ := f.newest()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cut && (len(rows) == 0 || rows[0].GetTime().AsTime().After(since))
}

// filter selects accesses.
type filter struct {
	Search  string // words that a row must show
	Outcome string // granted, refused, or empty for both
	Last    string // how far back, as hexrv1.ParseDuration reads it
	Live    bool
	Own     bool   // include the console's own calls
	Project string // TENANT/AGENT of the console's project, if it has one
	All     bool   // include other projects

	agents []string // of Project
}

func (f filter) matches(r *hexrv1.AuditRow) bool {
	return (f.Outcome == "" || (f.Outcome == "refused") == r.Refused()) && (f.Search == "" || accessOf(r).has(strings.Fields(strings.ToLower(f.Search))))
}

func (f filter) inProject(r *hexrv1.AuditRow) bool {
	return f.Project == "" || f.All || caller.Concerns(r, f.agents)
}

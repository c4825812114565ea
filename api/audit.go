package api

import (
	"context"
	"fmt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// auditService shows the record of all accesses.
type auditService struct {
	hexrv1.UnsafeAuditServer // a method that is missing does not compile
	replica                  *replica
	backend                  AuditBackend
	scans                    ratelimit.Scanner
	stopping                 <-chan struct{}
}

// auditCursor says where the next page begins, and where the query ends.
const auditCursor = "%d of %d"

// Query returns a page of rows. Fetching a page is itself audited. All pages of a query stop before the audit row of its first
// page, so the query can't chase its own rows.
func (a *auditService) Query(ctx context.Context, req *hexrv1.QueryRequest) (*hexrv1.QueryResponse, error) {
	c := callOf(ctx)
	q, err := req.Query()
	if err != nil {
		return nil, invalid(err.Error())
	}
	if _, err := fsm.ParsePrefix(req.GetPath()); err != nil { // the query's own row shows it to auditors
		return nil, invalid("path: " + err.Error())
	}
	query := "audit\x00" + c.caller.ID + "\x00" + req.GetCaller() + "\x00" + req.GetPath() + "\x00" + req.GetOutcome() + "\x00" + req.GetOperation()
	pages := pageTokens{a.replica.Keys(), query}
	cursor, err := pages.open(req.GetCursor())
	if err != nil {
		return nil, err
	}
	if cursor != "" {
		if _, err := fmt.Sscanf(cursor, auditCursor, &q.From, &q.Size); err != nil {
			return nil, errPageToken
		}
	}
	r, _, err := a.replica.decideAndApply(ctx, &fsmpb.Access{
		Op: &fsmpb.Access_AuditQuery{AuditQuery: &fsmpb.AuditQuery{Caller: req.GetCaller(), Path: req.GetPath()}},
	})
	if err != nil {
		return nil, err
	}
	if q, err = a.restrict(q, c, r.GetAuditGrant()); err != nil {
		return nil, err
	}
	if cursor == "" {
		q.Size = r.GetAuditGrant().GetSize()
	}
	q.Limit, q.ScanMax = pageSize(req.GetPageSize()), int(a.replica.settings().GetAuditScanMax())
	page, err := a.readRows(ctx, q)
	if err != nil {
		return nil, err
	}
	resp := &hexrv1.QueryResponse{Removed: page.Removed}
	if resp.Rows, err = hexrv1.ShowRows(page.Rows, q.HideCanaries); err != nil {
		return nil, err
	}
	if !page.Done {
		resp.NextCursor, err = pages.seal(fmt.Sprintf(auditCursor, page.Next, q.Size))
	}
	return resp, err
}

// readRows reads a page of rows from this node's store.
func (a *auditService) readRows(ctx context.Context, q audit.Query) (page audit.Page, err error) {
	err = a.scans.Run(ctx, callOf(ctx).permit, func() (int, error) {
		page, err = a.replica.Store().QueryRows(ctx, q)
		return page.Looked / ratelimit.RowsPerAccess, err
	})
	return page, err
}

// Checkpoint collects the members' signatures of the audit tree, which covers this access. A row can also be proved by
// the newest checkpoint that witnesses signed.
func (a *auditService) Checkpoint(ctx context.Context, req *hexrv1.CheckpointRequest) (*hexrv1.CheckpointResponse, error) {
	if err := callOf(ctx).permit.Grow(askAllCost, a.replica.limits()); err != nil {
		return nil, err
	}
	r, _, err := a.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_AuditCheckpoint{AuditCheckpoint: &fsmpb.AuditCheckpoint{Prove: req.Prove}}})
	if err != nil {
		return nil, err
	}
	if req.GetProve() > r.GetRow() {
		return nil, invalid("prove: this audit row does not exist yet")
	}
	return a.backend.Checkpoint(ctx, req.Prove)
}

// Archived records how many rows an archive holds, so that the nodes may remove those rows once they are old enough.
func (a *auditService) Archived(ctx context.Context, req *hexrv1.ArchivedRequest) (*hexrv1.ArchivedResponse, error) {
	rows, err := a.backend.CheckSigned([]byte(req.GetCheckpoint()))
	if err == nil {
		_, _, err = a.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_AuditArchived{AuditArchived: &fsmpb.AuditArchived{Rows: rows}}})
	}
	return &hexrv1.ArchivedResponse{}, err
}

// Consistency proves to witnesses that the audit only grew. Hashes say nothing of the rows.
func (a *auditService) Consistency(_ context.Context, req *hexrv1.ConsistencyRequest) (*hexrv1.ConsistencyResponse, error) {
	if req.GetFrom() > req.GetTo() {
		return nil, invalid("from: must not be greater than to")
	}
	if req.GetTo() > a.replica.state().Size {
		return nil, refusal.NotYet.With("this node's audit log has not caught up yet: retry, or try another node")
	}
	proof, err := a.replica.Store().Consistency(req.GetFrom(), req.GetTo())
	return &hexrv1.ConsistencyResponse{Proof: proof}, err
}

// Witnessed has the cluster keep a checkpoint once this node has verified who signed it.
func (a *auditService) Witnessed(ctx context.Context, req *hexrv1.WitnessedRequest) (*hexrv1.WitnessedResponse, error) {
	signed := []byte(req.GetCheckpoint())
	size, err := a.backend.CheckWitnessed(signed)
	if err != nil {
		return nil, err
	}
	_, _, err = a.replica.decide(ctx, &fsmpb.Access{Op: &fsmpb.Access_AuditWitnessed{AuditWitnessed: &fsmpb.AuditWitnessed{Checkpoint: signed, Size: size}}})
	return &hexrv1.WitnessedResponse{}, err
}

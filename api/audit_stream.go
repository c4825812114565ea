package api

import (
	"context"
	"time"

	"google.golang.org/grpc"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	tailPage   = 256 // rows
	verifyPage = 500
	// tailPause lets rows collect between two reads of a tail. Each read costs the node time, even if the caller may see none of
	// the new rows.
	tailPause = 100 * time.Millisecond
)

// Tail streams audit rows over gRPC as they are appended.
func (a *auditService) Tail(req *hexrv1.TailRequest, stream grpc.ServerStreamingServer[hexrv1.TailResponse]) error {
	return a.tail(stream.Context(), req, stream.Send)
}

// tail asks the log once whether the caller may see the rows. Then it sends them for as long as the
// caller's identity holds.
func (a *auditService) tail(ctx context.Context, req *hexrv1.TailRequest, send func(*hexrv1.TailResponse) error) error {
	if err := audit.CheckCaller(req.GetCaller()); err != nil {
		return invalid(err.Error())
	}
	r, _, err := a.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_AuditTail{AuditTail: &fsmpb.AuditTail{Caller: req.GetCaller()}}})
	if err != nil {
		return err
	}
	st := a.replica.state()
	from, epoch := r.GetRow()+1, st.EpochName()
	if req.From != nil {
		from = req.GetFrom()
	}
	if req.Epoch != nil {
		from = min(from, st.SharedRows(req.GetEpoch()))
	}
	store, c := a.replica.Store(), callOf(ctx)
	q, err := a.restrict(audit.Query{Limit: tailPage, ScanMax: 64 * tailPage}, c, r.GetAuditGrant())
	if err != nil {
		return err
	}
	wait := newStreamWait(a.replica, c, a.stopping)
	defer wait.stop()
	for first := true; ; first = false {
		added, changed := store.RowsAdded(), store.Changed()
		q.From, q.Size = from, store.State().Size
		page, err := a.readRows(ctx, q)
		if err != nil {
			return err
		}
		// Check after reading, so that a blocked caller never sees a row that was written after its block.
		if err := a.replica.checkCaller(c); err != nil {
			return err
		}
		if page.Removed > from {
			return errRowsRemoved
		}
		// The first page goes out even if it is empty, so that the client knows where to go on if this node ends.
		if from = max(from, page.Next); first || len(page.Rows) > 0 {
			rows, err := hexrv1.ShowRows(page.Rows, q.HideCanaries)
			if err != nil {
				return err
			}
			if err := send(&hexrv1.TailResponse{Rows: rows, Next: from, Epoch: epoch}); err != nil {
				return err
			}
		}
		if !page.Done {
			continue
		}
		if _, err := wait.next(ctx, added, changed); err != nil {
			return err
		}
		sleep.For(ctx, tailPause)
	}
}

// Verify streams over gRPC what an auditor needs to verify the audit.
func (a *auditService) Verify(req *hexrv1.VerifyRequest, stream grpc.ServerStreamingServer[hexrv1.VerifyResponse]) error {
	return a.verify(stream.Context(), req, stream.Send)
}

// verify sends the tree's roots as all members state them, and then every row. The auditor computes
// the roots from the rows, and need not believe this node.
func (a *auditService) verify(ctx context.Context, req *hexrv1.VerifyRequest, send func(*hexrv1.VerifyResponse) error) error {
	r, _, err := a.replica.decideAndApply(ctx, &fsmpb.Access{Op: &fsmpb.Access_AuditVerify{AuditVerify: &fsmpb.AuditVerify{}}})
	if err != nil {
		return err
	}
	st, size := a.replica.state(), r.GetRow()+1
	if req.GetSize() > 0 {
		size = min(size, req.GetSize())
	}
	first := min(max(req.GetFrom(), st.RemovedRows), size)
	header, err := a.backend.VerifyHeader(ctx, first, size, req.GetSizes())
	if err != nil {
		return err
	}
	if err := send(&hexrv1.VerifyResponse{Part: &hexrv1.VerifyResponse_Header{Header: header}}); err != nil {
		return err
	}
	for from := first; from < size; {
		if err := a.replica.checkCaller(callOf(ctx)); err != nil {
			return err
		}
		n := int(min(verifyPage, size-from))
		page, err := a.readRows(ctx, audit.Query{From: from, Size: size, Limit: n, ScanMax: n})
		if err != nil {
			return err
		}
		switch {
		case page.Removed > from:
			return errRowsRemoved
		case len(page.Rows) == 0:
			return errCorrupt
		}
		chunk := &hexrv1.RowChunk{First: from, Rows: page.Rows}
		if err := send(&hexrv1.VerifyResponse{Part: &hexrv1.VerifyResponse_Rows{Rows: chunk}}); err != nil {
			return err
		}
		from += uint64(len(page.Rows))
	}
	return nil
}

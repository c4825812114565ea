package client

import (
	"context"
	"errors"
	"io"
	"iter"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// AuditQuery iterates over the audit rows that a query selects, oldest first. It gets further pages
// by itself, and begins at the query's Cursor if there is one.
func (c *Client) AuditQuery(ctx context.Context, req *hexrv1.QueryRequest) iter.Seq2[*hexrv1.AuditRow, error] {
	return func(yield func(*hexrv1.AuditRow, error) bool) {
		req := proto.CloneOf(req) // its cursor moves
		for {
			resp, err := c.AuditPage(ctx, req)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range resp.GetRows() {
				if !yield(r, nil) {
					return
				}
			}
			if req.Cursor = resp.GetNextCursor(); req.Cursor == "" {
				return
			}
		}
	}
}

// AuditPage returns one page of a query. It also says which rows the nodes have removed.
func (c *Client) AuditPage(ctx context.Context, req *hexrv1.QueryRequest) (*hexrv1.QueryResponse, error) {
	return c.audit().Query(ctx, req)
}

// AuditTail calls fn with rows as they are appended, until ctx ends, fn fails, or Config.Retries tries in a row have failed. If a node
// ends the stream, the client resumes at another node without a gap. If the cluster was recovered meanwhile, it resumes at the first
// row that the recovery may have changed.
func (c *Client) AuditTail(ctx context.Context, req *hexrv1.TailRequest, fn func(*hexrv1.AuditRow) error) error {
	return c.AuditTailPages(ctx, req, func(page *hexrv1.TailResponse) error {
		for _, r := range page.GetRows() {
			if err := fn(r); err != nil {
				return err
			}
		}
		return nil
	})
}

// AuditTailPages calls fn with each page of rows that a node sends. Once fn has returned, it moves req past that page, so a
// later call with the same req misses no row.
func (c *Client) AuditTailPages(ctx context.Context, req *hexrv1.TailRequest, fn func(*hexrv1.TailResponse) error) error {
	r := c.newRoute()
	for tries, begun := 0, false; ; tries++ {
		before := r.node.presented()
		err := tail(ctx, r.node, req, func(resp *hexrv1.TailResponse) error {
			tries, begun = 0, true
			r.resumed()
			if len(resp.GetRows()) > 0 {
				if err := fn(resp); err != nil {
					return err
				}
			}
			req.From, req.Epoch = proto.Uint64(resp.GetNext()), proto.String(resp.GetEpoch())
			return nil
		})
		if c.reconnectIfRenewed(r.node, before, err) || !begun && r.sidestep(ctx, err) {
			continue
		}
		err = c.logInAgain(ctx, c.cfg.Timeout, err)
		if ctx.Err() != nil || !c.mayResume(err, begun) || tries >= c.cfg.Retries {
			return err
		}
		r.advance(err)
		if !sleep.For(ctx, backoffAfter(tries, maxPause)) {
			return err
		}
	}
}

func tail(ctx context.Context, n grpc.ClientConnInterface, req *hexrv1.TailRequest, fn func(*hexrv1.TailResponse) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := hexrv1.NewAuditClient(n).Tail(ctx, req)
	if err != nil {
		return fromStatus(err)
	}
	for {
		resp, err := stream.Recv()
		if err != nil {
			return fromStatus(err)
		}
		if err := fn(resp); err != nil {
			return err
		}
	}
}

// AuditVerify streams what a caller needs to recompute the audit tree with audit.Verifier: the
// roots that the nodes claim, then every encoded row. If a node ends the stream within Config.Timeout, it begins anew at
// another one, with a header. Each try sends req as it is then, so the callbacks may advance it.
func (c *Client) AuditVerify(ctx context.Context, req *hexrv1.VerifyRequest, header func(*hexrv1.VerifyHeader) error, row func([]byte) error) error {
	if !c.cfg.OnlyAddrs && c.MemberAddrs() == nil { // later, the stream may leave nothing of the caller's rate limit for this
		if err := c.refreshMembers(ctx); errors.Is(err, ErrUnavailable) {
			return err
		}
	}
	_, err := call(ctx, c, func(_ context.Context, n grpc.ClientConnInterface) (struct{}, error) {
		return struct{}{}, verify(ctx, n, req, header, row) // with the caller's ctx: AttemptTimeout is too short for it
	})
	return err
}

// AuditCheckpoint returns the present root of the audit tree, signed by a majority of the members and by the log, and the
// newest one that witnesses signed. The request may name a row to prove; nil: none.
func (c *Client) AuditCheckpoint(ctx context.Context, req *hexrv1.CheckpointRequest) (*hexrv1.CheckpointResponse, error) {
	return c.audit().Checkpoint(ctx, req)
}

// AuditArchived tells the cluster that an archive has all audit rows of a checkpoint. It takes an auditor.
func (c *Client) AuditArchived(ctx context.Context, checkpoint []byte) error {
	_, err := c.audit().Archived(ctx, &hexrv1.ArchivedRequest{Checkpoint: string(checkpoint)})
	return err
}

// AuditConsistency returns the hashes that show that the audit tree of one size is the beginning of that of another.
func (c *Client) AuditConsistency(ctx context.Context, from, to uint64) ([][]byte, error) {
	resp, err := c.audit().Consistency(ctx, &hexrv1.ConsistencyRequest{From: from, To: to})
	return resp.GetProof(), err
}

// AuditWitnessed gives the cluster a checkpoint that its witnesses signed. It takes the class witness.
func (c *Client) AuditWitnessed(ctx context.Context, checkpoint []byte) error {
	_, err := c.audit().Witnessed(ctx, &hexrv1.WitnessedRequest{Checkpoint: string(checkpoint)})
	return err
}

func verify(ctx context.Context, n grpc.ClientConnInterface, req *hexrv1.VerifyRequest, header func(*hexrv1.VerifyHeader) error, row func([]byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := hexrv1.NewAuditClient(n).Verify(ctx, req)
	if err != nil {
		return err
	}
	for {
		resp, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h := resp.GetHeader(); h != nil {
			if err := header(h); err != nil {
				return err
			}
		}
		for _, r := range resp.GetRows().GetRows() {
			if err := row(r); err != nil {
				return err
			}
		}
	}
}

package api

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/hangup"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Get puts the read through the log, and opens the value that the log grants.
func (v *vaultService) Get(ctx context.Context, req *hexrv1.GetRequest) (*hexrv1.GetResponse, error) {
	c := callOf(ctx)
	a, err := getAccess(c, req.GetPath(), req.GetScope(), req.GetVersion())
	if err != nil {
		return nil, err
	}
	decided, err := v.decideGets(ctx, []*fsmpb.Access{v.replica.fromCaller(c, a)})
	if err != nil {
		return nil, err
	}
	if err := c.outcomeError(decided[0]); err != nil {
		c.unreadable = decided[0].GetSecret()
		return nil, err
	}
	return v.values.open(c, decided[0].GetSecret())
}

// getTimeout bounds the wait for a decision on gets. A node that loses its leader gives up well before.
const getTimeout = 30 * time.Second

// decideGets puts gets through the log, and charges the caller for the values that it grants. It waits even if the caller hangs up:
// the leader reads and sends those values anyway, and the caller must not get that work for free. Only a node with a backlog drops
// such gets, before it proposes them.
func (v *vaultService) decideGets(ctx context.Context, gets []*fsmpb.Access) ([]*fsmpb.Result, error) {
	c := callOf(ctx)
	ctx, cancel := hangup.Outlast(ctx, getTimeout)
	defer cancel()
	decided, index, err := v.replica.Do(ctx, gets)
	size := 0
	for _, r := range decided {
		size += int(r.GetSecret().GetSize())
	}
	c.permit.ChargeBytes(size)
	c.decided = index
	return decided, err
}

func getAccess(c *call, path, scope string, version uint64) (*fsmpb.Access, error) {
	path, scope, err := secretToRead(c, path, scope)
	if err != nil {
		return nil, err
	}
	return &fsmpb.Access{Op: &fsmpb.Access_Get{Get: &fsmpb.Get{Path: path, Scope: scope, Version: version}}}, nil
}

const maxBatchBytes = 4 << 20

var errBatchTooLarge = refusal.New(codes.ResourceExhausted, "BATCH_TOO_LARGE",
	"the response reached its 4 MiB limit: get this path in another request")

// validBatch repeats the rules in the proto. protovalidate interprets CEL for each item of a list, which took a fifth of an overloaded
// node's time, mostly for calls that the node then refused or dropped.
func validBatch(req *hexrv1.BatchGetRequest) bool {
	const maxPaths, maxBytes = 100, 512
	for _, path := range req.GetPaths() {
		if path == "" || len(path) > maxBytes {
			return false
		}
	}
	return len(req.GetPaths()) > 0 && len(req.GetPaths()) <= maxPaths && len(req.GetScope()) <= maxBytes
}

// BatchGet puts the reads of all paths through the log at once. Each has an audit row and a result of
// its own.
func (v *vaultService) BatchGet(ctx context.Context, req *hexrv1.BatchGetRequest) (*hexrv1.BatchGetResponse, error) {
	c := callOf(ctx)
	c.permit.Charge(len(req.GetPaths()) - 1)
	if err := c.permit.Grow(len(req.GetPaths()), v.replica.limits()); err != nil {
		return nil, err
	}
	results := make([]*hexrv1.BatchGetResult, len(req.GetPaths()))
	var accesses []*fsmpb.Access
	var asked []*hexrv1.BatchGetResult // the results of accesses
	for i, path := range req.GetPaths() {
		results[i] = &hexrv1.BatchGetResult{Path: path}
		a, err := getAccess(c, path, req.GetScope(), 0)
		if err != nil {
			results[i].Result = batchError(c, err)
			continue
		}
		accesses, asked = append(accesses, v.replica.fromCaller(c, a)), append(asked, results[i])
	}
	if len(accesses) == 0 {
		return &hexrv1.BatchGetResponse{Results: results}, nil
	}
	decided, err := v.decideGets(ctx, accesses)
	if err != nil {
		return nil, err
	}
	size := 0
	for i, r := range decided {
		secret, err := (*hexrv1.GetResponse)(nil), c.outcomeError(r)
		if err == nil {
			if size += int(r.GetSecret().GetSize()); size > maxBatchBytes {
				err = errBatchTooLarge
			} else {
				secret, err = v.values.open(c, r.GetSecret())
			}
		}
		if err != nil && (!refusalOf(err).Final() || errors.Is(err, errExpired)) { // clients retry calls, not parts of them
			return nil, err
		}
		if err != nil {
			asked[i].Result = batchError(c, err)
			continue
		}
		asked[i].Result = &hexrv1.BatchGetResult_Secret{Secret: secret}
	}
	return &hexrv1.BatchGetResponse{Results: results}, nil
}

func batchError(c *call, err error) *hexrv1.BatchGetResult_Error {
	return &hexrv1.BatchGetResult_Error{Error: errorMessage(refusalOf(err), requestIDText(c))}
}

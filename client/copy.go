package client

import (
	"context"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// CopyOptions name the source's scope and the destination. Set ToPath, ToScope or both.
type CopyOptions struct {
	Scope   string // the source's full scope
	ToPath  string // empty: the source's path
	ToScope string // a full scope of the same tenant; empty: the source's
}

// Copy creates, as an operator, a secret from the current version of another, without revealing it. The copy has that version's
// binding, limit, metadata and expiry. It counts as provisioned, and later changes to either secret don't affect the other.
//
// It returns ErrNotFound if the source is missing, deleted or expired, and ErrConflict if the destination exists or either changed
// during the call. It returns ErrInvalid for an OAuth grant, a cloud role or a canary, and ErrPrecondition if a readable copy would
// shadow a hidden key or the cluster is below feature level 4.
func (c *Client) Copy(ctx context.Context, path string, o CopyOptions) (*hexrv1.CopyResponse, error) {
	return c.vault().Copy(ctx, &hexrv1.CopyRequest{Path: path, Scope: o.Scope, ToPath: o.ToPath, ToScope: o.ToScope})
}

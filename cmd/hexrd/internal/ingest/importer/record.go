package importer

import (
	"context"
	"errors"
	"fmt"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/receipts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/quarantine"
)

// Recorder notes in the dev cluster's directory what the user has stored. A hidden key gets a receipt, and a plain value stays
// out of quarantine. The zero Recorder is for other clusters, and does nothing.
type Recorder struct {
	DevDir  string
	Checked bool // the keys' bindings fit the program's servers, so an import of the same key may skip it
}

// Put records a put.
func (r Recorder) Put(ctx context.Context, stored *hexrv1.PutResponse, value []byte) error {
	return r.Import(ctx, &Entry{Stored: stored, Value: value})
}

// Import records those of a plan's entries that were stored.
func (r Recorder) Import(ctx context.Context, entries ...*Entry) (err error) {
	var plain []*hexrv1.PutResponse
	salt := receipts.NewSalt()
	for _, e := range entries {
		switch {
		case r.DevDir == "" || e.Stored == nil:
		case e.Stored.GetBinding() == nil:
			plain = append(plain, e.Stored)
		case err == nil:
			err = receipts.Keep(r.DevDir, e.Stored, salt, e.Value, r.Checked)
		}
	}
	return notRecorded(errors.Join(err, quarantine.Accept(ctx, r.DevDir, plain...)))
}

// write carries out a plan, and records as much as was stored.
func (r Recorder) write(ctx context.Context, c *client.Client, plan *Plan) error {
	return errors.Join(plan.Write(ctx, c, func(*Entry) error { return nil }), r.Import(ctx, plan.Entries...))
}

// Rotate rotates a secret, and records the new version unless somebody else had staged it.
func (r Recorder) Rotate(ctx context.Context, c *client.Client, path string, o client.RotateOptions) (client.Rotated, error) {
	done, err := c.Rotate(ctx, path, o)
	if err != nil || r.DevDir == "" || done.Resumed {
		return done, err
	}
	s, err := c.Describe(ctx, done.Path, done.Scope)
	if err != nil && !errors.Is(err, client.ErrDenied) { // main can write a role's plain secret, but not see it
		return done, notRecorded(err)
	}
	if s.GetBinding() != nil && len(o.Value) == 0 { // no file has a generated key
		return done, nil
	}
	return done, r.Put(ctx, &hexrv1.PutResponse{Path: done.Path, Scope: done.Scope, Version: done.Version, Binding: s.GetBinding()}, o.Value)
}

// Rollback restores a version, and gives the copy the original's receipt or quarantine.
func (r Recorder) Rollback(ctx context.Context, c *client.Client, path string, o client.RollbackOptions) (*hexrv1.RollbackResponse, error) {
	done, err := c.Rollback(ctx, path, o)
	if err != nil || r.DevDir == "" {
		return done, err
	}
	if done.GetBinding() == nil {
		return done, notRecorded(quarantine.RolledBack(ctx, r.DevDir, done))
	}
	history, err := c.Versions(ctx, done.GetPath(), done.GetScope())
	original := &hexrv1.SecretInfo{Path: done.GetPath(), Scope: done.GetScope(), Version: done.GetRestored()}
	for _, v := range history.GetVersions() {
		if v.GetVersion() == original.GetVersion() {
			original.CreatedAt = v.GetCreatedAt()
		}
	}
	return done, notRecorded(errors.Join(err, receipts.Copy(r.DevDir, original, done)))
}

// Copy copies a secret, and gives a hidden copy the original's receipt. It refuses a value that is in quarantine, because no
// ledger would hold the copy.
func (r Recorder) Copy(ctx context.Context, c *client.Client, path string, o client.CopyOptions) (*hexrv1.CopyResponse, error) {
	if r.DevDir == "" {
		return c.Copy(ctx, path, o)
	}
	source, err := c.Describe(ctx, path, o.Scope)
	if err != nil && !errors.Is(err, client.ErrNotFound) { // the copy's own refusal says more
		return nil, err
	}
	if err == nil && source.GetBinding() == nil {
		owner := hexrv1.SplitID(source.GetScope())
		switch held, err := quarantine.Held(ctx, r.DevDir, owner, source); {
		case err != nil:
			return nil, err
		case len(held) > 0:
			return nil, errors.New("nothing was copied: " + quarantine.Advice(owner, held))
		}
	}
	done, err := c.Copy(ctx, path, o)
	if done.GetBinding() == nil || done.GetSourceVersion() != source.GetVersion() {
		return done, err
	}
	return done, notRecorded(receipts.Copy(r.DevDir, source, done))
}

// Undelete restores a deleted secret, and records that no sandbox did so.
func (r Recorder) Undelete(ctx context.Context, c *client.Client, path, scope string) (*hexrv1.UndeleteResponse, error) {
	done, err := c.Undelete(ctx, path, scope)
	if err != nil {
		return nil, err
	}
	return done, notRecorded(quarantine.Undeleted(ctx, r.DevDir, done))
}

func notRecorded(err error) error {
	if err != nil {
		return fmt.Errorf("the change was made, but not recorded in the dev cluster's directory: %w", err)
	}
	return nil
}

package importer

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/fault"
)

// A put carries a key's binding and expiry, but not its limit. A limit can only be set on a path that has a binding, and it outlives
// the path's versions. So a new path first gets the binding with a worthless value, then the limit, and only then the key.

const (
	// standIn is the value of a hidden key's entry until the key is read.
	standIn = "hexrd0stand1in"

	maxLabels = 16
)

// limitAfter returns the limit of an entry's path after the import: the laptop's, and what that lacks of the destination's. So an
// import never lifts a limit.
func (e *Entry) limitAfter() *hexrv1.Limit {
	limit, other := e.origin.GetLimit(), e.limitBefore
	if limit == nil || other == nil {
		return cmp.Or(limit, other)
	}
	return &hexrv1.Limit{
		Requests: cmp.Or(limit.GetRequests(), other.GetRequests()), Per: cmp.Or(limit.GetPer(), other.GetPer()),
		ReadOnly: limit.GetReadOnly() || other.GetReadOnly(),
	}
}

// putCopy stores a secret of the dev cluster. Wherever it stops, no key is left without its limit.
func (p *Plan) putCopy(ctx context.Context, c *client.Client, e *Entry) (*hexrv1.PutResponse, error) {
	version := e.before.GetVersion()
	if e.origin.GetLimit() != nil {
		var err error
		if e.before.GetBinding() == nil || e.origin.GetLimit().GetReadOnly() && !sameTargets(e.binding, e.before.GetBinding()) {
			version, err = p.bindPath(ctx, c, e)
		}
		if err == nil {
			err = p.setLimit(ctx, c, e)
		}
		if err != nil {
			return nil, err
		}
	}
	return calls.Patiently(ctx, func() (*hexrv1.PutResponse, error) { return c.Put(ctx, e.Path, e.Value, p.copyOptions(e, version+1)) })
}

// copyOptions are those for the put that makes this version.
func (p *Plan) copyOptions(e *Entry, version uint64) client.PutOptions {
	o := p.options(e)
	if end := e.origin.GetExpiresAt(); end != nil {
		o.ExpiresIn = max(time.Until(end.AsTime()), time.Second) // a put accepts no less
	}
	if period := e.origin.GetRotation(); period != nil {
		o.Rotation = new(period.AsDuration())
	}
	o.Metadata = map[string]string{}
	for name, value := range e.Labels {
		if name != importedLabel {
			o.Metadata[name] = value
		}
	}
	if version > 1 && len(o.Metadata) < maxLabels {
		o.Metadata[importedLabel] = strconv.FormatUint(version, 10)
	}
	return o
}

// bindPath leaves an entry's path with its targets and without a current value. It returns the version that it has used up.
func (p *Plan) bindPath(ctx context.Context, c *client.Client, e *Entry) (uint64, error) {
	o := client.PutOptions{
		Scope: p.cfg.Scope, Expected: p.options(e).Expected, Binding: onlyTargets(e.binding),
		ExpiresIn: time.Second, // or else a repeated import would take it for the key, if this one dies now
	}
	put, err := calls.Patiently(ctx, func() (*hexrv1.PutResponse, error) { return c.Put(ctx, e.Path, []byte(rand.Text()), o) })
	if err != nil {
		return 0, err
	}
	fault.Point("copy-stand-in")
	_, err = calls.Patiently(ctx, func() (any, error) { return c.Destroy(ctx, e.Path, p.cfg.Scope, put.GetVersion()) })
	if errors.Is(err, client.ErrNotFound) { // it has expired
		err = nil
	}
	return put.GetVersion(), err
}

// onlyTargets returns a binding without its exchange, so that any text fits it.
func onlyTargets(b *hexrv1.Binding) *hexrv1.Binding {
	return &hexrv1.Binding{Service: b.GetService(), Targets: b.GetTargets()}
}

func (p *Plan) setLimit(ctx context.Context, c *client.Client, e *Entry) error {
	limit := e.limitAfter()
	o := client.LimitOptions{Scope: p.cfg.Scope, Requests: new(limit.GetRequests()), Per: limit.GetPer()}
	if e.origin.GetLimit().GetReadOnly() { // only some bindings accept that
		o.ReadOnly = new(true)
	}
	if _, err := calls.Patiently(ctx, func() (any, error) { return c.SetLimit(ctx, e.Path, o) }); err != nil {
		return fmt.Errorf("set its limit: %w", err)
	}
	return nil
}

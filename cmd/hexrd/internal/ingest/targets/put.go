package targets

import (
	"context"
	"errors"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// Put stores a value. It adds the binding's default lead, unless the cluster is too old for leads.
func Put(ctx context.Context, c *client.Client, path string, value []byte, o client.PutOptions) (*hexrv1.PutResponse, error) {
	led := o
	if led.Binding = WithDefaultLead(string(value), o.Binding, nil); led.Binding != nil {
		if resp, err := c.Put(ctx, path, value, led); !NeedsUpgrade(err) {
			return resp, err
		}
	}
	return c.Put(ctx, path, value, o)
}

// NeedsUpgrade reports whether a put failed because the cluster's feature level is too low.
func NeedsUpgrade(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Reason == "UPGRADE_NEEDED"
}

// PlaceFlag returns the flag, after a space, that sends a value where a target does. A bearer token needs none.
func PlaceFlag(t *hexrv1.Target) string {
	return map[hexrv1.Place]string{
		hexrv1.Place_HEADER: " --header '" + t.GetName() + ": " + t.GetBefore() + "{}'",
		hexrv1.Place_BASIC:  " --basic " + t.GetName(),
		hexrv1.Place_QUERY:  " --query " + t.GetName(),
		hexrv1.Place_PATH:   " --path '" + t.GetBefore() + "{}'",
	}[t.GetPlace()]
}

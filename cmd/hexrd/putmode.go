package main

import (
	"context"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/presets"
)

// putWithMode is targets.Put, except that a project's placeholder follows its key from one mode to another, such as sk_test_ to
// sk_live_. old is the version that the put replaces, or nil. before is the binding that it would inherit.
func putWithMode(ctx context.Context, cmd *cobra.Command, c *client.Client, path string, value []byte, o client.PutOptions,
	old *hexrv1.SecretInfo, before *hexrv1.Binding,
) (*hexrv1.PutResponse, error) {
	if projectOf(cmd) == "" || presets.Mode(string(value)) == "" {
		return targets.Put(ctx, c, path, value, o)
	}
	binding := targets.FollowMode(string(value), o.Binding, before)
	if binding != o.Binding && o.Expected == nil { // the copied binding must not replace that of a concurrent put
		o.Expected = new(old.GetVersion())
	}
	o.Binding = binding
	resp, err := targets.Put(ctx, c, path, value, o)
	was, is := presets.Mode(old.GetBinding().GetLead()), presets.Mode(resp.GetBinding().GetLead())
	if was != "" && is != "" && was != is {
		cmd.PrintErrf("hexrd: the placeholder of %s now starts with %s. A running program still sees %s until you restart it, "+
			"and a rewritten .env file keeps that until you import it again\n", resp.GetPath(), is, was)
	}
	return resp, err
}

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
// sk_live_. old is the version that the put replaces, or nil.
func putWithMode(ctx context.Context, cmd *cobra.Command, c *client.Client, path string, value []byte, o client.PutOptions, old *hexrv1.SecretInfo) (*hexrv1.PutResponse, error) {
	if projectOf(cmd) == "" || presets.Mode(string(value)) == "" {
		return targets.Put(ctx, c, path, value, o)
	}
	before := inheritedBinding(ctx, c, path, o.Scope)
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

// inheritedBinding returns the binding of the secret at path, even a deleted one, in a scope or else in that of its agent. It
// returns nil after an error, which leaves the binding to the cluster.
func inheritedBinding(ctx context.Context, c *client.Client, path, scope string) *hexrv1.Binding {
	scopes := []string{scope}
	if id := hexrv1.SplitID(scope); id.Agent != "" && id.Scope() != scope {
		scopes = append(scopes, id.Scope())
	}
	for _, scope := range scopes {
		for s, err := range c.List(ctx, client.ListOptions{Prefix: path, Scope: scope, IncludeDeleted: true}) {
			if err != nil || s.GetPath() == path {
				return s.GetBinding()
			}
		}
	}
	return nil
}

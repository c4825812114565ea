package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func newWatchCommand() *cobra.Command {
	var path, after string
	var bookmarks bool
	cmd := scopedCommand("watch [PREFIX]", "Stream changes to secrets, without their values", cobra.MaximumNArgs(1),
		func(ctx context.Context, o output, c *client.Client, scope string, args []string) error {
			opts := client.WatchOptions{Prefix: strings.Join(args, ""), Path: path, Scope: scope, After: after}
			err := c.Watch(ctx, opts, func(e *hexrv1.WatchEvent) error {
				kind := strings.ToLower(e.GetType().String())
				if kind == "bookmark" && !bookmarks {
					return nil
				}
				return o.one(e, "%s  %-9s  %s  version %d  %s  (%s)",
					when(e.GetTime()), kind, e.GetPath(), e.GetVersion(), e.GetScope(), e.GetCursor())
			})
			if errors.Is(err, context.Canceled) && ctx.Err() != nil {
				return nil // interrupted
			}
			return err
		})
	cmd.Long = `Stream changes in the scopes that the caller can read, until interrupted. Values are never
shown. If a node fails, the watch continues on another without missing an event.
--after CURSOR resumes after an earlier event. A "resync" event means that the history
after that cursor is no longer available.`
	cmd.Flags().StringVar(&path, "path", "", "watch exactly this path instead of a prefix")
	cmd.Flags().StringVar(&after, "after", "", "resume after the event with this cursor (default: only new events)")
	cmd.Flags().BoolVar(&bookmarks, "bookmarks", false, "also print a progress bookmark every 2 s")
	return cmd
}

package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/issuer"
)

// issuerTimeout bounds a request to the issuer's URL.
const issuerTimeout = 10 * time.Second

func newIssuerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "issuer", Short: "Publish the keys that clouds use to verify the cluster's tokens",
		Long: `The cluster signs tokens for cloud roles, and clouds fetch its public keys from the
issuer URL. Nodes do not serve that URL: you publish two files there.

  hexrd settings set issuer https://tokens.example.com
  hexrd keys rotate signing          # the first key is active once all members have it
  hexrd issuer export DIR            # then serve DIR at the URL, over https on port 443

To replace the key, rotate and export again, then run:

  hexrd issuer activate              # checks the URL; the new key is active 24 hours later`,
	}
	export := clientCommand("export DIR", "Write the files to serve at the issuer URL", cobra.ExactArgs(1), exportIssuer)
	var now bool
	activate := clientCommand("activate", "Switch to a new signing key after publishing it", cobra.NoArgs,
		func(ctx context.Context, o output, c *client.Client, _ []string) error {
			return activateKey(ctx, o, c, now)
		})
	activate.Flags().BoolVar(&now, "now", false, "if the old key leaked: sign with the new key immediately, and stop publishing the old one")
	cmd.AddCommand(export, activate)
	return cmd
}

func exportIssuer(ctx context.Context, o output, c *client.Client, args []string) error {
	documents, err := issuer.Get(ctx, c)
	if err != nil {
		return err
	}
	if err := documents.Write(args[0]); err != nil {
		return err
	}
	return o.one(map[string]any{"issuer": documents.URL, "keys": len(documents.Keys)}, "%d keys: serve the contents of %s at %s", len(documents.Keys), args[0], documents.URL)
}

func activateKey(ctx context.Context, o output, c *client.Client, now bool) error {
	documents, err := issuer.Get(ctx, c)
	if err != nil {
		return err
	}
	var next *hexrv1.Key
	for _, k := range documents.Keys {
		if k.GetState() == "pending" {
			next = k
		}
	}
	if next == nil {
		return errors.New("no new key is ready: create one with `hexrd keys rotate signing`, or see which members lack it with `hexrd keys status`")
	}
	if err := documents.CheckServed(ctx, &http.Client{Timeout: issuerTimeout}, next); err != nil {
		return err
	}
	activated, err := c.ActivateKey(ctx, next.GetId(), now)
	if err != nil {
		return err
	}
	if now {
		return o.one(activated, "signing key %s is active: export and publish again to remove the old key", activated.GetId())
	}
	return o.one(activated, "signing key %s becomes active at %s", activated.GetId(), when(activated.GetActivatedAt()))
}

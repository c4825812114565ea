package dev

import (
	"context"
	"fmt"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/issuer"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// issuerURL is where nobody serves anything: programs that verify tokens of a dev cluster read the files.
const issuerURL = "https://issuer.hexrd.localhost"

// beginIssuer gives the cluster an issuer and a signing key, and publishes them in the dev directory.
func (c *Cluster) beginIssuer(ctx context.Context, op *client.Client) error {
	if _, err := op.SetSetting(ctx, "issuer", issuerURL); err != nil {
		return fmt.Errorf("set the issuer: %w", err)
	}
	if _, err := op.RotateKeys(ctx, "signing"); err != nil {
		return fmt.Errorf("create a signing key: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		documents, err := issuer.Get(ctx, op)
		if err == nil && documents.Keys[0].GetState() == "active" {
			return documents.Write(c.layout.issuer())
		}
		if !sleep.For(ctx, issuer.KeyInterval) {
			return fmt.Errorf("wait for the signing key: %w", err)
		}
	}
}

package main

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/keysync"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
)

func newOIDCSyncCommand() *cobra.Command {
	var cfg keysync.Config
	var once bool
	every := schedule{every: time.Minute}
	cmd := &cobra.Command{
		Use: "sync", Short: "Keep the issuers' signing keys current", Args: cobra.NoArgs,
		Long: `Fetch each issuer's signing keys over HTTPS and store them in the cluster, every minute until SIGTERM.
If a fetch fails, the old keys stay. Keys that are not confirmed for seven days expire.

Run it on a machine that can reach both the nodes and the issuers. Its identity must be
spiffe://TRUST-DOMAIN/hexr/keysync/NAME. Protect that certificate: its holder can forge any login.`,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if cfg.CAs, err = upstream.ExtraCAs(cmd.Flags(), "issuer-ca"); err != nil {
				return exit.WrongUsage(err)
			}
			every.check = func() error {
				_, err := clientConfig(cmd)
				return err
			}
			if once {
				every = schedule{}
			}
			return every.run(cmd, "key sync failed; will retry", func(ctx context.Context, log *slog.Logger, out output) error {
				c, err := dial(ctx, cmd)
				if err != nil {
					return err
				}
				synced, err := cfg.Sync(ctx, c, log)
				if err = errors.Join(err, c.Close()); err != nil || !once {
					return err
				}
				return out.one(map[string]int{"key_sets": synced}, "key sets synced: %d", synced)
			})
		},
	}
	every.add(cmd)
	f := cmd.Flags()
	f.BoolVar(&once, "once", false, "sync once and exit")
	f.String("issuer-ca", "", "PEM file with additional CAs to trust for issuers")
	f.StringToStringVar(&cfg.TokenFiles, "issuer-token", nil, "`URL=FILE`: send the bearer token in FILE to the issuer with this URL; can be repeated")
	cmd.MarkFlagsMutuallyExclusive("once", "every")
	return cmd
}

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/sleep"
)

func newJWTCommand() *cobra.Command {
	var audience string
	cmd := &cobra.Command{
		Use:   "jwt",
		Short: "Print a JWT-SVID of this process, for HTTP clients without a certificate",
		Long: `Fetch a JWT-SVID from the SPIFFE Workload API and print it, for HTTP clients that
cannot present a certificate:

  printf 'header = "Authorization: Bearer %s"' "$(hexrd jwt)" |
    curl --config - --cacert "$HEXR_CA_FILE" "$HEXR_VAULT_URL/v1/secrets/k"

Anyone who holds the token can act as this agent until it expires. Keep it out of files,
logs and command lines, which every user of the machine can see.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			token, err := awaitJWT(cmd, audience)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), token)
			return err
		},
	}
	cmd.Flags().StringVar(&audience, "audience", identity.Audience, "audience of the token")
	return cmd
}

// awaitJWT gets the caller's JWT-SVID. It waits for SPIRE to learn of a new process.
func awaitJWT(cmd *cobra.Command, audience string) (string, error) {
	who, err := callerOf(cmd)
	if err != nil {
		return "", err
	}
	if who.WorkloadAPI() == "" {
		return brokerToken(cmd, audience)
	}
	if err := (identity.Config{Socket: who.WorkloadAPI()}).Validate(); err != nil {
		return "", exit.WrongUsage(err)
	}
	for end := time.Now().Add(caller.WorkloadTimeout); ; {
		token, err := who.Token(cmd.Context(), audience)
		if !errors.Is(err, caller.ErrNotRegistered) || time.Now().After(end) || !sleep.For(cmd.Context(), time.Second) {
			return token, err
		}
	}
}

// brokerToken gets a JWT-SVID from the cluster, which issues them only for brokers.
func brokerToken(cmd *cobra.Command, broker string) (token string, err error) {
	if broker == identity.Audience {
		return "", exit.Usagef("a JWT-SVID for the HTTP API requires a SPIFFE Workload API, not certificate files: set %s, and use no --cert", client.SocketEnv)
	}
	err = withClient(cmd, func(ctx context.Context, c *client.Client) (err error) {
		token, err = c.BrokerToken(ctx, broker)
		return err
	})
	return token, err
}

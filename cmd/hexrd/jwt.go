package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
)

// jwtTimeout bounds the wait for a Workload API.
const jwtTimeout = 5 * time.Second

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
			token, err := fetchJWT(cmd.Context(), cmd, audience, spiffeid.ID{})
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

// fetchJWT gets a JWT-SVID for subject from the Workload API. A zero subject means this process's first identity.
func fetchJWT(ctx context.Context, cmd *cobra.Command, audience string, subject spiffeid.ID) (string, error) {
	socket := cmd.Flag("socket").Value.String()
	if socket == "" && os.Getenv(client.SocketEnv) == "" {
		return "", usageError(fmt.Errorf("a JWT-SVID requires a SPIFFE Workload API, not certificate files: set %s", client.SocketEnv))
	}
	cfg := identity.Config{Socket: socket}
	if err := cfg.Validate(); err != nil {
		return "", usageError(err)
	}
	ctx, cancel := context.WithTimeout(ctx, jwtTimeout)
	defer cancel()
	var options []workloadapi.ClientOption
	if socket != "" { // otherwise the library reads SPIFFE_ENDPOINT_SOCKET
		options = append(options, workloadapi.WithAddr(socket))
	}
	svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience, Subject: subject}, options...)
	if err != nil { // its text may quote the identity
		return "", fmt.Errorf("%w: the SPIFFE Workload API returned no JWT-SVID; check that its agent is running and this process is registered", client.ErrUnauthenticated)
	}
	return svid.Marshal(), nil
}

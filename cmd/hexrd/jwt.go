package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/workload"
)

// jwtTimeout bounds the wait for a Workload API that listens. SPIRE can need 10 s for a new pod, and `hexrd run` may have
// to wait for an election.
const jwtTimeout = 30 * time.Second

var errNotRegistered = fmt.Errorf("%w: the SPIFFE Workload API has no JWT-SVID for this process; check that it is registered", client.ErrUnauthenticated)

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
			if workloadSocket(cmd) == "" && audience == identity.Audience {
				return usageError(fmt.Errorf("a JWT-SVID for the HTTP API requires a SPIFFE Workload API, not certificate files: set %s", client.SocketEnv))
			}
			get := awaitJWT
			if workloadSocket(cmd) == "" {
				get = brokerToken
			}
			token, err := get(cmd, audience)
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

// awaitJWT is fetchJWT for a process that SPIRE may not know yet.
func awaitJWT(cmd *cobra.Command, audience string) (string, error) {
	for end := time.Now().Add(jwtTimeout); ; {
		token, err := fetchJWT(cmd.Context(), cmd, audience, spiffeid.ID{})
		if !errors.Is(err, errNotRegistered) || time.Now().After(end) || !sleep.For(cmd.Context(), time.Second) {
			return token, err
		}
	}
}

// fetchJWT gets a JWT-SVID for subject from the Workload API. A zero subject means this process's first identity.
func fetchJWT(ctx context.Context, cmd *cobra.Command, audience string, subject spiffeid.ID) (string, error) {
	socket := workloadSocket(cmd)
	if err := (identity.Config{Socket: socket}).Validate(); err != nil {
		return "", usageError(err)
	}
	ctx, cancel := context.WithTimeout(ctx, jwtTimeout)
	defer cancel()
	svid, err := workloadapi.FetchJWTSVID(ctx, jwtsvid.Params{Audience: audience, Subject: subject}, workloadapi.WithAddr(socket))
	switch refusal := status.Convert(err); {
	case err == nil:
		return svid.Marshal(), nil
	case refusal.Code() == codes.PermissionDenied:
		return "", errNotRegistered
	case strings.HasPrefix(refusal.Message(), workload.NoToken): // the text of other servers may quote the identity
		return "", &client.Error{Code: refusal.Code(), Message: refusal.Message()}
	}
	return "", fmt.Errorf("%w: the SPIFFE Workload API returned no JWT-SVID; check that its agent is running and this process is registered", client.ErrUnauthenticated)
}

// brokerToken gets a JWT-SVID from the cluster, which issues them only for brokers.
func brokerToken(cmd *cobra.Command, broker string) (token string, err error) {
	err = withClient(cmd, func(ctx context.Context, c *client.Client) (err error) {
		token, err = c.BrokerToken(ctx, broker)
		return err
	})
	return token, err
}

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
)

// identitiesTimeout bounds the wait for a Workload API that has just issued an SVID.
const identitiesTimeout = 30 * time.Second

// workloadIdentities returns program.Config.Identities for the command's Workload API.
func workloadIdentities(cmd *cobra.Command) func(context.Context) ([]program.Identity, error) {
	return func(ctx context.Context) (others []program.Identity, _ error) {
		cfg, err := clientConfig(cmd)
		socket := cmp.Or(cfg.Socket, os.Getenv(client.SocketEnv))
		if err != nil || cfg.CertFile != "" || cfg.TokenFile != "" || socket == "" {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, identitiesTimeout)
		defer cancel()
		svids, err := workloadapi.FetchX509SVIDs(ctx, workloadapi.WithAddr(socket))
		if err != nil || len(svids) == 0 { // the error's text may quote an identity
			return nil, fmt.Errorf("%w: the SPIFFE Workload API returned no SVIDs; check that its agent is running", client.ErrUnauthenticated)
		}
		for _, svid := range svids[1:] {
			if svid.ID.MemberOf(svids[0].ID.TrustDomain()) && !strings.HasPrefix(svid.ID.Path(), "/hexr/") {
				others = append(others, workloadIdentity(cmd, cfg, svid.ID))
			}
		}
		return others, nil
	}
}

func workloadIdentity(cmd *cobra.Command, cfg client.Config, id spiffeid.ID) program.Identity {
	cfg.IDPrefix = id.Path()
	return program.Identity{
		ID:    hexrv1.SplitID(id.String()),
		Dial:  func(ctx context.Context) (*client.Client, error) { return client.Dial(ctx, cfg) },
		Token: func(ctx context.Context, audience string) (string, error) { return fetchJWT(ctx, cmd, audience, id) },
	}
}

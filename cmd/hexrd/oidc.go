package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/textfile"
	"github.com/hexrdev/hexrd/server"
)

func newOIDCCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "oidc", Short: "Manage the OIDC issuers whose tokens can log in"}
	cmd.AddCommand(newOIDCAddCommand(), needsExplicit(caller.Keysync, newOIDCSyncCommand()),
		clientCommand("list", "List the issuers, and when their keys were last confirmed", cobra.NoArgs, listOIDCIssuers),
		clientCommand("remove NAME", "Remove an issuer; its callers lose access within seconds", cobra.ExactArgs(1),
			func(ctx context.Context, _ output, c *client.Client, args []string) error {
				return c.RemoveOIDCIssuer(ctx, args[0])
			}),
	)
	return cmd
}

func newOIDCAddCommand() *cobra.Command {
	var req server.OIDCRequest
	var jwksFile string
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add an issuer; run this on a node", Args: cobra.ExactArgs(1),
		Long: `Add an OIDC issuer to the cluster. Run this on any one node's machine: whoever can add an
issuer can log in as its callers, so an operator's identity is not enough.

Callers get an ID under spiffe://TRUST-DOMAIN/oidc/NAME/, which 'hexrd identity add' must admit:

  kubernetes  ns/NAMESPACE/sa/ACCOUNT
  github      REPOSITORY-ID/pr, REPOSITORY-ID/env/NAME or REPOSITORY-ID/ref/REF
  gitlab      PROJECT-ID/mr, PROJECT-ID/protected/REF or PROJECT-ID/unprotected/REF
  generic     the sub claim
  people      one for each person and class; 'hexrd user add' admits them

Characters other than letters, digits, dot and dash become _ and two hex digits, as in
refs_2fheads_2fmain. 'hexrd oidc sync' fetches the issuer's keys, unless you give --jwks.`,
		Example: `  hexrd oidc add k8s --kind kubernetes --issuer https://oidc.example/id/1
  hexrd oidc add gh --kind github --owner-id 123
  hexrd oidc add sso --kind people --issuer https://id.acme.com --client-id ID --email-domain acme.com`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req.Name = args[0]
			next := "keep `hexrd oidc sync` running to fetch its keys, and "
			if jwksFile != "" {
				if req.JWKS, err = readJWKS(cmd, jwksFile); err != nil {
					return err
				}
				next = ""
			}
			if err := askAdmin(cmd, http.MethodPost, "/oidc", req, nil); err != nil {
				return err
			}
			admit := "identity"
			if req.Kind == oidcid.People {
				admit = "user"
			}
			return outputOf(cmd).one(map[string]string{"name": req.Name}, "added issuer %s: %sadmit its callers with `hexrd %s add`", req.Name, next, admit)
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.Kind, "kind", "", "kubernetes, github, gitlab, generic or people")
	f.StringArrayVar(&req.URLs, "issuer", nil, "URL in the tokens' iss claim; give two while the issuer moves (default for github and gitlab: the public service)")
	f.StringVar(&req.Audience, "audience", "", "the only audience that tokens may have (default hexrd://TRUST-DOMAIN)")
	f.StringVar(&req.OwnerID, "owner-id", "", "numeric ID of the GitHub owner or the GitLab namespace")
	f.StringVar(&jwksFile, "jwks", "", "file with the issuer's public keys, or - for standard input; they are never refreshed")
	f.BoolVar(&req.Replace, "replace", false, "replace all settings of the issuer with this name")
	_ = cmd.MarkFlagRequired("kind")
	addPeopleFlags(cmd, &req)
	return besideNode(cmd)
}

func readJWKS(cmd *cobra.Command, file string) (jwks []byte, err error) {
	if file == "-" {
		jwks, err = textfile.ReadAll(cmd.InOrStdin())
	} else {
		jwks, err = textfile.Read(file)
	}
	if err == nil && len(jwks) == 0 {
		err = fmt.Errorf("--jwks %s is empty", file)
	}
	return jwks, err
}

func listOIDCIssuers(ctx context.Context, o output, c *client.Client, _ []string) error {
	issuers, err := c.OIDCIssuers(ctx)
	if err != nil {
		return err
	}
	t := o.table("NAME\tKIND\tISSUER\tAUDIENCE\tOWNER\tKEYS\tCONFIRMED")
	for _, i := range issuers {
		if o.json {
			t.row(i)
			continue
		}
		owner := cmp.Or(i.GetOwnerId(), strings.Join(i.GetEmailDomains(), ","), "-")
		if i.GetTrustUnverifiedEmail() {
			owner += " (also unverified)"
		}
		for _, set := range i.GetKeySets() {
			confirmed := when(set.GetConfirmedAt())
			if i.GetStaticKeys() {
				confirmed = "static"
			}
			t.line(i.GetName(), i.GetKind(), set.GetUrl(), i.GetAudience(), owner, len(set.GetThumbprints()), confirmed)
		}
	}
	return t.end()
}

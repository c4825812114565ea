package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/server"
)

const unverifiedEmailRisk = "whoever can set an account's address at the provider can sign in as that person"

// addPeopleFlags adds the flags of `hexrd oidc add --kind people`, and their checks.
func addPeopleFlags(cmd *cobra.Command, req *server.OIDCRequest) {
	f := cmd.Flags()
	f.StringVar(&req.Audience, "client-id", "", "people: ID of the public OAuth client that you registered for this cluster")
	f.StringSliceVar(&req.EmailDomains, "email-domain", nil, "people: `domain` in which a verified email address names a person; can be repeated")
	f.BoolVar(&req.TrustUnverifiedEmail, "trust-unverified-email", false, "people: also accept unverified addresses in those domains; "+unverifiedEmailRisk)
	f.StringVar(&req.RedirectURL, "redirect-url", "", "people: the client's redirect URL (default: http://127.0.0.1/callback on any port)")
	f.StringVar(&req.PublicClientSecret, "public-client-secret", "", "people: the secret that Google gives a desktop client; nodes show it to anybody")
	cmd.MarkFlagsMutuallyExclusive("audience", "client-id")
	add := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkPeopleFlags(cmd, req); err != nil {
			return exit.WrongUsage(err)
		}
		err := add(cmd, args)
		if err == nil && req.TrustUnverifiedEmail {
			cmd.PrintErrln("hexrd: " + unverifiedEmailRisk + ", so make sure that users can neither register nor edit their addresses. " +
				"People in these domains who were added as sub:SUBJECT now need to be added by address: see `hexrd user list`")
		}
		return err
	}
}

func checkPeopleFlags(cmd *cobra.Command, req *server.OIDCRequest) error {
	for _, name := range []string{"client-id", "email-domain", "trust-unverified-email", "redirect-url", "public-client-secret"} {
		if req.Kind != oidcid.People && cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s needs --kind people", name)
		}
	}
	if req.Kind == oidcid.People && req.Audience == "" {
		return errors.New("register a public OAuth client at the provider, and give its ID with --client-id. " +
			"Its redirect URL is http://127.0.0.1/callback on any port, unless you give --redirect-url; docs/people.md says what each provider needs")
	}
	for i, domain := range req.EmailDomains {
		req.EmailDomains[i] = strings.ToLower(strings.TrimPrefix(domain, "@"))
	}
	if err := consent.CheckRedirect(req.RedirectURL); err != nil {
		return fmt.Errorf("--redirect-url: %w", err)
	}
	return nil
}

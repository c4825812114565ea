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

// addPeopleFlags adds the flags of `hexrd oidc add --kind people`, and their checks.
func addPeopleFlags(cmd *cobra.Command, req *server.OIDCRequest) {
	f := cmd.Flags()
	f.StringVar(&req.Audience, "client-id", "", "people: ID of the public OAuth client that you registered for this cluster")
	f.StringSliceVar(&req.EmailDomains, "email-domain", nil, "people: `domain` in which a verified email address names a person; can be repeated")
	f.StringVar(&req.RedirectURL, "redirect-url", "", "people: the client's redirect URL (default: http://127.0.0.1/callback on any port)")
	f.StringVar(&req.PublicClientSecret, "public-client-secret", "", "people: the secret that Google gives a desktop client; nodes show it to anybody")
	cmd.MarkFlagsMutuallyExclusive("audience", "client-id")
	add := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkPeopleFlags(cmd, req); err != nil {
			return exit.WrongUsage(err)
		}
		return add(cmd, args)
	}
}

func checkPeopleFlags(cmd *cobra.Command, req *server.OIDCRequest) error {
	for _, name := range []string{"client-id", "email-domain", "redirect-url", "public-client-secret"} {
		if req.Kind != oidcid.People && cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s needs --kind people", name)
		}
	}
	if req.Kind == oidcid.People && req.Audience == "" {
		return errors.New("register a public OAuth client at the provider, with the redirect URL http://127.0.0.1/callback, and give its ID with --client-id")
	}
	for i, domain := range req.EmailDomains {
		req.EmailDomains[i] = strings.ToLower(strings.TrimPrefix(domain, "@"))
	}
	if err := consent.CheckRedirect(req.RedirectURL); err != nil {
		return fmt.Errorf("--redirect-url: %w", err)
	}
	return nil
}

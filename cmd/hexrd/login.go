package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

func newLoginCommand() *cobra.Command {
	var l browserLogin
	cmd := &cobra.Command{
		Use: "login [CONTEXT]", Short: "Sign in to a cluster, in your browser", Args: cobra.MaximumNArgs(1),
		Long: `Sign in at your company's OIDC provider, and store the token in a context. An operator must have
added you with 'hexrd user add'. Only the first login needs --addr and --bundle.
If the browser runs on another machine, paste the URL that it is redirected to.`,
		Example: `  hexrd login prod --addr node1:7443 --bundle ca.pem
  hexrd --context prod ui`,
		RunE: l.run,
	}
	cmd.Flags().StringVar(&l.provider, "provider", "", "name of the provider, if the cluster has several")
	cmd.Flags().BoolVar(&l.noBrowser, "no-browser", false, "only print the sign-in page's URL")
	addBrokerFlag(cmd)
	return cmd
}

// browserLogin is one run of `hexrd login`.
type browserLogin struct {
	provider  string
	noBrowser bool
}

func (l *browserLogin) run(cmd *cobra.Command, args []string) error {
	ctx, stop := untilSignal(cmd)
	defer stop()
	name := namedContext(cmd, args)
	if name == "" {
		return exit.Usagef("name a context, as in `hexrd login prod --addr node1:7443 --bundle ca.pem`")
	}
	cfg, err := callerConfig(cmd)
	if err != nil {
		return err
	}
	c, err := contexts.Load(name)
	if err != nil && !errors.Is(err, contexts.ErrUnknown) {
		return err
	}
	if err := cmp.Or(setCluster(&c, cfg.Flags), setBroker(&c, cmd)); err != nil {
		return err
	}
	cluster := c.Client(cfg.Flags, contexts.Identity{})
	cluster.MemberAddrs = c.Members // also if --addr repeats the context's addresses
	signIn, err := l.signIn(ctx, cmd, cluster)
	if err != nil {
		return err
	}
	cluster.IDToken = func(context.Context) (string, error) { return signIn.IDToken, nil }
	members, err := signIn.Identify(ctx, cluster)
	if err != nil {
		return err
	}
	var ended contexts.SignIn
	c, err = contexts.Update(ctx, name, func(c *contexts.Context) error {
		if c.SignIn != nil {
			ended.Session = signIn.Replace(c.SignIn.Session)
		}
		err := cmp.Or(setCluster(c, cfg.Flags), setBroker(c, cmd))
		c.SignIn, c.Members = signIn, members
		return err
	})
	if err != nil {
		return err
	}
	revokeSignIn(cmd, &ended)
	return outputOf(cmd).one(viewOfContext(c), "signed in as %s (%s): try `hexrd --context %s %s`",
		hexrv1.Printable(signIn.Person), strings.Join(signIn.Classes, ", "), name, firstCommand(c))
}

// firstCommand suggests the console, unless the person has only roles, which cannot use it.
func firstCommand(c contexts.Context) string {
	if all := c.Identities(); len(all) > 0 {
		if role, ok := oidcid.RoleOf(all[0].Class); ok {
			return "run --as " + strings.TrimSuffix(role.String(), "/main") + " -- hexrd list"
		}
	}
	return "ui"
}

// signIn asks the cluster for its provider, and the provider for a token.
func (l *browserLogin) signIn(ctx context.Context, cmd *cobra.Command, cluster client.Config) (*contexts.SignIn, error) {
	providers, err := client.SignInProviders(ctx, cluster)
	if err != nil {
		return nil, err
	}
	p, err := chooseProvider(providers, l.provider)
	if err != nil {
		return nil, err
	}
	redirect, err := consent.OpenRedirect(ctx, p.GetRedirectUrl())
	if err != nil {
		return nil, fmt.Errorf("open the provider's redirect URL: %w", err)
	}
	defer redirect.Close()
	acceptPasted(ctx, cmd, redirect)
	app, s := consent.Config{Issuer: p.GetUrl(), ClientID: p.GetClientId(), ClientSecret: p.GetClientSecret()}, &contexts.SignIn{}
	s.Session, err = app.SignIn(ctx, redirect, pageOpener(cmd, "Sign in", l.noBrowser))
	return s, err
}

// chooseProvider returns the provider with this name, or without a name the only one.
func chooseProvider[P interface{ GetName() string }](providers []P, name string) (none P, _ error) {
	var names []string
	for _, p := range providers {
		names = append(names, p.GetName())
	}
	switch at := slices.Index(names, name); {
	case at >= 0:
		return providers[at], nil
	case len(names) == 1 && name == "":
		return providers[0], nil
	case len(names) == 0:
		return none, &client.Error{Code: codes.FailedPrecondition,
			Message: "the cluster has no provider for people: an administrator must add one on a node; see `hexrd oidc add --help`"}
	}
	return none, exit.Usagef("--provider: use %s", strings.Join(names, " or "))
}

// namedContext returns the context of login or logout, or "".
func namedContext(cmd *cobra.Command, args []string) string {
	name := contextName(cmd, args...)
	return name
}

func newLogoutCommand() *cobra.Command {
	return &cobra.Command{
		Use: "logout [CONTEXT]", Short: "Delete the stored token of a context, or of all", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if name := namedContext(cmd, args); name != "" {
				return logOut(cmd, name)
			}
			names, err := contexts.Names()
			for _, name := range names {
				err = errors.Join(err, logOut(cmd, name))
			}
			return err
		},
	}
}

func logOut(cmd *cobra.Command, name string) error {
	if c, err := contexts.Load(name); err != nil || c.SignIn == nil {
		return err
	}
	var ended *contexts.SignIn
	c, err := contexts.Update(cmd.Context(), name, func(c *contexts.Context) error {
		if ended, c.SignIn = c.SignIn, nil; ended == nil {
			return c.SignedOut()
		}
		return nil
	})
	if err != nil {
		return err
	}
	revokeSignIn(cmd, ended)
	return outputOf(cmd).one(viewOfContext(c), "signed out of %s", name)
}

// revokeSignIn only warns, so that signing out works while the provider is down.
func revokeSignIn(cmd *cobra.Command, ended *contexts.SignIn) {
	if ended == nil {
		return
	}
	if err := ended.Revoke(cmd.Context()); err != nil {
		cmd.PrintErrln("hexrd: the old token is deleted, but the provider did not revoke it:", err)
	}
}

// contextName returns the context that an argument, --context or the environment names, without its class. It may be empty.
func contextName(cmd *cobra.Command, args ...string) string {
	name, _, _ := strings.Cut(cmp.Or(cmp.Or(args...), cmd.Flag("context").Value.String(), os.Getenv(dev.ContextEnv)), ":")
	return name
}

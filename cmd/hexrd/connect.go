package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/credential"
)

func newConnectCommand() *cobra.Command {
	var c connection
	cmd := &cobra.Command{
		Use:   "connect PATH",
		Short: "Authorize an agent at an OAuth provider or MCP server, in your browser",
		Long: `Ask for your consent in a browser, and store the OAuth grant as a hidden secret. Brokers
then refresh it and add access tokens to the agent's requests. The agent sees no token.
Run this as a provisioner, or in a project's directory:

  hexrd connect mcp/docs --mcp https://mcp.acme.com/mcp --agent acme/bot
  hexrd connect api/mail --broker google --client-id ID --oauth-scopes SCOPE --agent acme/bot
  hexrd connect api/crm --broker custom --to https://api.crm.io --issuer https://id.crm.io \
      --client-id ID --client-secret-file secret --oauth-scopes read --agent acme/bot

If a preset's provider requires a client secret, hexrd reads it from a hidden prompt or from
standard input. If the browser runs on another machine, paste the URL that it is redirected to.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			c.cmd, c.path = cmd, args[0]
			if err := c.complete(); err != nil {
				return exit.WrongUsage(err)
			}
			if c.put.Binding, err = c.binding(cmd); err != nil {
				return exit.WrongUsage(err)
			}
			if err := c.readClientSecret(); err != nil {
				return err
			}
			return withScope(cmd, c.run)
		},
	}
	addScopeFlags(cmd)
	c.add(cmd)
	return cmd
}

// connection is one run of `hexrd connect`.
type connection struct {
	connectFlags
	cmd  *cobra.Command
	path string
	put  client.PutOptions
}

func (c *connection) readClientSecret() error {
	switch c.secretFile {
	case "":
		return nil
	case "-":
		c.cmd.PrintErrln("hexrd: reading the OAuth client's secret")
		c.secretFile = ""
	}
	secret, err := readValue(c.cmd, "--client-secret-file", c.secretFile)
	if err != nil {
		return fmt.Errorf("client secret: %w", err)
	}
	warnOfDoubt(c.cmd, secret)
	c.oauth.ClientSecret = string(secret)
	return nil
}

func (c *connection) run(ctx context.Context, cluster *client.Client, scope string) (err error) {
	c.put.Scope = scope
	redirect, err := consent.OpenRedirect(ctx, c.redirectURL)
	if err != nil {
		return exit.Usagef("--redirect-url: %w", err)
	}
	defer redirect.Close()
	acceptPasted(ctx, c.cmd, redirect)
	if err := c.discover(ctx, redirect.Pasted); err != nil {
		return err
	}
	if err := c.rehearse(ctx, cluster); err != nil {
		return err
	}
	if c.oauth.ClientID == "" {
		if err := c.oauth.Register(ctx, redirect); err != nil {
			return err
		}
	}
	grant, err := c.oauth.Authorize(ctx, redirect, pageOpener(c.cmd, "Give your consent", c.noBrowser))
	if err != nil {
		return fmt.Errorf("%w. Nothing was stored", err)
	}
	return c.store(ctx, cluster, grant)
}

// discover finds what the flags leave open, and has the user confirm it.
func (c *connection) discover(ctx context.Context, lines <-chan string) (err error) {
	if !c.discovers() {
		return nil
	}
	if c.mcp != "" {
		err = c.oauth.DiscoverResource(ctx, c.mcp)
	}
	if err == nil && c.lacksEndpoints() {
		err = c.oauth.DiscoverEndpoints(ctx)
	}
	if err := cmp.Or(err, c.oauth.Validate()); err != nil {
		return err
	}
	t := output{w: c.cmd.ErrOrStderr()}.table("Discovered:")
	t.line("  issuer", c.oauth.Issuer)
	t.line("  consent page", c.oauth.AuthURL)
	t.line("  token endpoint", c.oauth.TokenURL)
	t.line("  OAuth scopes", cmp.Or(strings.Join(c.oauth.Scopes, " "), "the provider's default"))
	t.line("  client", cmp.Or(c.oauth.ClientID, "a new one"))
	t.line("  access tokens go to", targets.Text(c.put.Binding, " and "))
	if err := t.end(); err != nil || c.yes {
		return err
	}
	c.cmd.PrintErr("Continue? [y/N] ")
	select {
	case answer := <-lines:
		if strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes") {
			return nil
		}
	case <-ctx.Done():
	}
	return errors.New("not confirmed, so nothing was stored: answer y, or use --yes")
}

// rehearse finds out whether the cluster will accept the put, before the user consents in vain.
func (c *connection) rehearse(ctx context.Context, cluster *client.Client) error {
	const unknown = "pending"
	value, err := credential.Grant{RefreshToken: unknown}.Encode()
	if err != nil {
		return err
	}
	c.put.Binding.Exchange = c.oauth.Exchange()
	c.put.Binding.Exchange.ClientId = cmp.Or(c.oauth.ClientID, unknown)
	return calls.RehearsePut(ctx, cluster, c.path, value, c.put)
}

func (c *connection) store(ctx context.Context, cluster *client.Client, grant credential.Grant) error {
	value, err := grant.Encode()
	if err != nil {
		return err
	}
	c.put.Binding.Exchange = c.oauth.Exchange()
	switch {
	case grant.RefreshToken != credential.NoRefreshToken:
	case grant.ExpiresAt.IsZero():
		c.cmd.PrintErrln("hexrd: the provider gave no refresh token and no expiry, so brokers will keep using this access token")
		value, c.put.Binding.Exchange = []byte(grant.AccessToken), nil
	default:
		c.cmd.PrintErrf("hexrd: the provider gave no refresh token, so agents get RECONNECT from %s, until you run this command again. "+
			"If it has refresh tokens, allow them for the client, or add offline_access to --oauth-scopes\n", grant.ExpiresAt.UTC().Format(time.RFC3339))
	}
	resp, err := calls.Patiently(ctx, func() (*hexrv1.PutResponse, error) { return targets.Put(ctx, cluster, c.path, value, c.put) })
	if err != nil {
		return fmt.Errorf("store the grant: %w. Run the command again for a new one", err)
	}
	noteFirstSecret(ctx, c.cmd, cluster, resp)
	return showPut(outputOf(c.cmd), resp)
}

// linesOf sends trimmed lines until r or ctx ends. Nothing can interrupt a read of standard input, so that lasts until the process exits.
func linesOf(ctx context.Context, r io.Reader) <-chan string {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for scanner := bufio.NewScanner(r); scanner.Scan(); {
			select {
			case lines <- strings.TrimSpace(string(withoutPasteMarks(scanner.Bytes()))):
			case <-ctx.Done():
				return
			}
		}
	}()
	return lines
}

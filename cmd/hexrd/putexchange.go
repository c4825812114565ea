package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// bindingWithExchange reads a binding and its exchange from the flags. It returns nil without --broker.
func bindingWithExchange(cmd *cobra.Command) (*hexrv1.Binding, error) {
	b, err := bindingOf(cmd)
	if err != nil {
		return nil, err
	}
	exchange, err := targets.ExchangeFromFlags(cmd.Flags(), b)
	if err != nil {
		return nil, exit.WrongUsage(err)
	}
	if b != nil {
		b.Exchange = exchange
	}
	return b, nil
}

// readBoundValue reads the value for a binding, which may be nil. It returns both in the form that brokers expect.
func readBoundValue(cmd *cobra.Command, b *hexrv1.Binding, file string) (*hexrv1.Binding, []byte, error) {
	value, err := readValue(cmd, "--file", file)
	if err != nil || b == nil {
		return nil, value, err
	}
	switch b.GetExchange().GetKind() {
	case hexrv1.Exchange_KIND_UNSPECIFIED:
		b, err = targets.ForValue(strings.TrimSpace(string(value)), b, nil)
	case hexrv1.Exchange_GITHUB_APP:
		_, err = credential.ParseAppKey(value)
	case hexrv1.Exchange_REFRESH_TOKEN:
		value, err = newGrant(cmd, string(value))
	}
	if err != nil {
		return nil, nil, exit.WrongUsage(err)
	}
	return b, value, nil
}

// bareCredential rules out the JSON files in which providers deliver credentials.
var bareCredential = regexp.MustCompile(`^[!-z|~][ -~]*$`)

func newGrant(cmd *cobra.Command, refreshToken string) ([]byte, error) {
	if !bareCredential.MatchString(refreshToken) {
		return nil, errors.New("with --grant refresh_token, the value must be only the refresh token, on one line")
	}
	g := credential.Grant{RefreshToken: refreshToken}
	if cmd.Flags().Changed("client-secret-file") {
		var err error
		if g.ClientSecret, err = readClientSecret(cmd); err != nil {
			return nil, err
		}
	}
	return g.Encode()
}

func readClientSecret(cmd *cobra.Command) (string, error) {
	text, err := textfile.Read(cmd.Flag("client-secret-file").Value.String())
	if err != nil {
		return "", fmt.Errorf("--client-secret-file: %w", err)
	}
	secret := strings.TrimSpace(string(text))
	if !bareCredential.MatchString(secret) {
		return "", errors.New("--client-secret-file: the file must contain only the client secret, on one line")
	}
	return secret, nil
}

// putClientSecret replaces only the client secret of a grant, so it refuses the flags that describe a value or a binding.
func putClientSecret(cmd *cobra.Command, path string) error {
	secret, err := readClientSecret(cmd)
	if err == nil && cmd.Flag("client-secret-file").Value.String() != "/dev/stdin" && hasPipedInput(cmd) {
		err = errors.New("without --broker, --client-secret-file takes no value on standard input: to store a new refresh token, repeat all the original flags")
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains([]string{"client-secret-file", "scope", "agent", "tenant", "as"}, f.Name) {
			err = fmt.Errorf("without --broker, --client-secret-file replaces only the client secret of a stored grant: remove --%s", f.Name)
		}
	})
	if err != nil {
		return exit.WrongUsage(err)
	}
	return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
		resp, err := c.SetClientSecret(ctx, path, scope, client.NewValue([]byte(secret)))
		if err != nil {
			return err
		}
		return outputOf(cmd).one(resp, "%s: replaced the client secret in %s, hidden, bound to %s. Brokers may take a minute to retry",
			resp.GetPath(), resp.GetScope(), targets.Text(resp.GetBinding(), " and "))
	})
}

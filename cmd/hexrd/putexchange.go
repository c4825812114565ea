package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/targets"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// readBoundValue reads a binding with its exchange from the flags, and then the value, in the form that brokers expect.
func readBoundValue(cmd *cobra.Command, file string) (*hexrv1.Binding, []byte, error) {
	b, err := bindingOf(cmd)
	if err != nil {
		return nil, nil, err
	}
	exchange, err := targets.ExchangeFromFlags(cmd.Flags(), b)
	if err != nil {
		return nil, nil, usageError(err)
	}
	value, err := readValue(cmd, file)
	if err != nil || exchange == nil {
		return b, value, err
	}
	b.Exchange = exchange
	switch exchange.GetKind() {
	case hexrv1.Exchange_GITHUB_APP:
		_, err = credential.ParseAppKey(value)
	case hexrv1.Exchange_REFRESH_TOKEN:
		value, err = newGrant(cmd, string(value))
	}
	if err != nil {
		return nil, nil, usageError(err)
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
	if file := cmd.Flag("client-secret-file"); file.Changed {
		secret, err := textfile.Read(file.Value.String())
		if err != nil {
			return nil, fmt.Errorf("--client-secret-file: %w", err)
		}
		if g.ClientSecret = strings.TrimSpace(string(secret)); !bareCredential.MatchString(g.ClientSecret) {
			return nil, errors.New("--client-secret-file: the file must contain only the client secret, on one line")
		}
	}
	return g.Encode()
}

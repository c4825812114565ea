package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
)

// connectFlags are the flags of `hexrd connect`.
type connectFlags struct {
	oauth                                  consent.Config
	provider, mcp, secretFile, redirectURL string
	params                                 []string
	yes, noBrowser                         bool
}

func providerNames() string {
	return strings.Join(slices.Sorted(maps.Keys(consent.Presets)), ", ") + " or " + brokerCustom
}

func (c *connectFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.provider, "broker", "", "the provider: "+providerNames())
	f.StringVar(&c.mcp, "mcp", "", "URL of a remote MCP server, which names its provider")
	f.StringVar(&c.oauth.Issuer, "issuer", "", "the provider's issuer URL, from which missing endpoints are discovered")
	f.StringVar(&c.oauth.ExpectIssuer, "expect-issuer", "", "the issuer URL that the provider's metadata names, if it differs from where the metadata is")
	f.StringVar(&c.oauth.AuthURL, "auth-url", "", "the provider's authorization endpoint; it may have a query")
	f.StringVar(&c.oauth.TokenURL, "token-url", "", "the provider's token endpoint")
	f.StringVar(&c.oauth.ClientID, "client-id", "", "ID of your OAuth client (default: register one at a discovered provider)")
	f.StringVar(&c.secretFile, "client-secret-file", "", "file with the client's secret; - is standard input or a prompt")
	f.StringVar(&c.oauth.ClientAuth, "client-auth", "", "how the client sends its secret: basic or post (default: the provider's way, or basic)")
	f.StringSliceVar(&c.oauth.Scopes, "oauth-scopes", nil, "OAuth scopes to ask for, comma-separated (default with --mcp: those that the server names)")
	f.StringArrayVar(&c.params, "token-param", nil, "another field of token requests, as NAME=VALUE; not secret; can be repeated")
	f.StringVar(&c.redirectURL, "redirect-url", "", "the client's registered redirect URL (default: http://127.0.0.1:PORT/callback with a free port)")
	f.BoolVar(&c.yes, "yes", false, "accept discovered endpoints without asking")
	f.BoolVar(&c.noBrowser, "no-browser", false, "only print the consent page's URL")
	targets.AddFlags(f)
	cmd.MarkFlagsMutuallyExclusive("header", "basic", "query")
	cmd.MarkFlagsMutuallyExclusive("broker", "mcp")
	cmd.MarkFlagsOneRequired("broker", "mcp")
}

// complete checks the flags, and adds the preset's defaults.
func (c *connectFlags) complete() error {
	c.oauth.Scopes, c.oauth.Params = strings.Fields(strings.Join(c.oauth.Scopes, " ")), map[string]string{}
	for _, param := range c.params {
		name, value, ok := strings.Cut(param, "=")
		if !ok || name == "" {
			return errors.New("--token-param: use NAME=VALUE")
		}
		c.oauth.Params[name] = value
	}
	switch preset, known := consent.Presets[c.provider]; {
	case !slices.Contains([]string{"", "basic", "post"}, c.oauth.ClientAuth):
		return errors.New("--client-auth: use basic or post")
	case c.secretFile != "" && c.oauth.ClientID == "":
		return errors.New("--client-secret-file requires --client-id")
	case c.oauth.ExpectIssuer != "" && !strings.HasPrefix(c.oauth.ExpectIssuer, "https://"):
		return errors.New("--expect-issuer: use an https URL")
	case known:
		preset.Apply(&c.oauth)
		if preset.NeedsSecret {
			c.secretFile = cmp.Or(c.secretFile, "-")
		}
		if c.redirectURL = cmp.Or(c.redirectURL, preset.RedirectURL); c.redirectURL == "" {
			return fmt.Errorf("--broker %s requires --redirect-url, exactly as you registered it for the client", c.provider)
		}
	case c.mcp == "" && c.provider != brokerCustom:
		return fmt.Errorf("--broker %s: use %s", c.provider, providerNames())
	}
	if c.discovers() {
		return nil
	}
	return c.oauth.Validate()
}

func (c *connectFlags) lacksEndpoints() bool { return c.oauth.AuthURL == "" || c.oauth.TokenURL == "" }

func (c *connectFlags) discovers() bool {
	return c.mcp != "" || c.oauth.Issuer != "" && c.lacksEndpoints()
}

// binding returns where brokers may send access tokens: to --to, or else to the MCP server or the preset's APIs.
func (c *connectFlags) binding(cmd *cobra.Command) (*hexrv1.Binding, error) {
	b := consent.Presets[c.provider].Binding()
	if c.mcp != "" {
		server, _, _ := strings.Cut(c.mcp, "?")
		t, err := targets.ParseURL(server)
		if err != nil {
			return nil, errors.New("--mcp: use https://HOST[:PORT][/PATH]")
		}
		t.Place, b.Targets = hexrv1.Place_BEARER, []*hexrv1.Target{t}
	}
	if len(b.GetTargets()) == 0 || len(targets.GivenFlags(cmd.Flags())) > 0 {
		return targets.FromFlags(cmd.Flags())
	}
	return b, nil
}

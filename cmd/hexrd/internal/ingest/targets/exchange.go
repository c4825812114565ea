package targets

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/credential"
)

var (
	appFlags   = []string{"app", "installation", "repos", "permissions"}
	oauthFlags = []string{"token-url", "client-id", "grant", "client-secret-file", "client-auth", "oauth-scopes", "token-param"}
	number     = regexp.MustCompile(`^\d+$`)
)

// AddExchangeFlags defines the flags that ExchangeFromFlags reads.
func AddExchangeFlags(f *pflag.FlagSet) {
	f.String("app", "", "GitHub App: its app ID or client ID; the value is its private key")
	f.String("installation", "", "GitHub App: the installation's ID")
	f.StringSlice("repos", nil, "GitHub App: the repositories that tokens are limited to, such as web,docs")
	f.StringSlice("permissions", nil, "GitHub App: the permissions that tokens are limited to, such as contents=write,issues=read")
	f.String("token-url", "", "OAuth: the token endpoint at which brokers exchange the value for access tokens")
	f.String("client-id", "", "OAuth: the client's ID")
	f.String("grant", "client_credentials", "OAuth: client_credentials if the value is the client secret, or refresh_token")
	f.String("client-secret-file", "", "OAuth: file with the client secret, for --grant refresh_token (default: a public client)")
	f.String("client-auth", "basic", "OAuth: send the client secret by basic authentication, or post it in the form")
	f.StringSlice("oauth-scopes", nil, "OAuth: the scopes to request")
	f.StringArray("token-param", nil, "OAuth: another NAME=VALUE for the token endpoint, such as audience or resource; not secret; can be repeated")
}

// ExchangeFromFlags returns the exchange that the flags describe for a binding, or nil if none of them is set.
func ExchangeFromFlags(f *pflag.FlagSet, b *hexrv1.Binding) (*hexrv1.Exchange, error) {
	app, oauth := firstSet(f, appFlags), firstSet(f, oauthFlags)
	switch {
	case app == "" && oauth == "":
		return nil, nil
	case app != "" && oauth != "":
		return nil, fmt.Errorf("--%s is for a GitHub App, and --%s for an OAuth client: use one kind", app, oauth)
	case app != "" && b.GetService() != "github":
		return nil, fmt.Errorf("--%s requires --broker github", app)
	case len(b.GetTargets()) == 0 || b.GetTargets()[0].GetPlace() == hexrv1.Place_POSTGRES:
		return nil, fmt.Errorf("--%s requires --broker with an HTTPS service: a preset, or custom with --to", oauth)
	case app != "":
		return appExchange(f)
	}
	return oauthExchange(f)
}

func firstSet(f *pflag.FlagSet, names []string) string {
	if i := slices.IndexFunc(names, f.Changed); i >= 0 {
		return names[i]
	}
	return ""
}

func text(f *pflag.FlagSet, name string) string { return f.Lookup(name).Value.String() }

func joined(f *pflag.FlagSet, name, between string) string {
	items, _ := f.GetStringSlice(name)
	return strings.Join(items, between)
}

func appExchange(f *pflag.FlagSet) (*hexrv1.Exchange, error) {
	params := map[string]string{"repositories": joined(f, "repos", ","), "permissions": joined(f, "permissions", ",")}
	switch {
	case text(f, "app") == "":
		return nil, errors.New("--app: specify the ID from the app's settings page")
	case !number.MatchString(text(f, "installation")):
		return nil, errors.New("--installation: specify the number at the end of the installation's URL, after /settings/installations/")
	case params["repositories"] == "" || params["permissions"] == "":
		return nil, errors.New("specify --repos and --permissions: without them, the agent would get all the rights of the installation")
	}
	if _, err := credential.ParseAppLimits(params); err != nil {
		return nil, err
	}
	return &hexrv1.Exchange{
		Kind: hexrv1.Exchange_GITHUB_APP, ClientId: text(f, "app"), Params: params,
		Url: "https://api.github.com/app/installations/" + text(f, "installation") + "/access_tokens",
	}, nil
}

// oauthExchange leaves the URL and the parameters' names for the node to validate.
func oauthExchange(f *pflag.FlagSet) (*hexrv1.Exchange, error) {
	e := &hexrv1.Exchange{Url: text(f, "token-url"), ClientId: text(f, "client-id"), Basic: text(f, "client-auth") == "basic", Params: map[string]string{}}
	switch grant := text(f, "grant"); {
	case e.Url == "" || e.ClientId == "":
		return nil, errors.New("an OAuth client needs both --token-url and --client-id")
	case !e.Basic && text(f, "client-auth") != "post":
		return nil, errors.New("--client-auth: use basic or post")
	case grant == "refresh_token":
		e.Kind = hexrv1.Exchange_REFRESH_TOKEN
		e.Basic = e.Basic && (f.Changed("client-secret-file") || f.Changed("client-auth")) // a public client posts its ID
	case grant != "client_credentials":
		return nil, errors.New("--grant: use client_credentials or refresh_token")
	case f.Changed("client-secret-file"):
		return nil, errors.New("--client-secret-file requires --grant refresh_token; for client credentials, the client secret is the value")
	default:
		e.Kind = hexrv1.Exchange_CLIENT_CREDENTIALS
	}
	if scope := joined(f, "oauth-scopes", " "); scope != "" {
		e.Params["scope"] = scope
	}
	pairs, _ := f.GetStringArray("token-param")
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		if name == "" || value == "" || e.Params[name] != "" {
			return nil, errors.New("--token-param: use NAME=VALUE, and each name only once")
		}
		e.Params[name] = value
	}
	return e, nil
}

// exchangeText says where the secret itself goes, and what the tokens are limited to.
func exchangeText(e *hexrv1.Exchange) string {
	details := []string{strings.ToLower(e.GetKind().String()), "ID " + e.GetClientId()}
	for _, name := range slices.Sorted(maps.Keys(e.GetParams())) {
		details = append(details, name+" "+e.GetParams()[name])
	}
	return fmt.Sprintf("exchanged for tokens at %s (%s)", e.GetUrl(), strings.Join(details, "; "))
}

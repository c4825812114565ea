package targets

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func TestExchangeFlags(t *testing.T) {
	const app, oauth = "--app 1 --installation 2 ", "--token-url https://id.test/t --client-id c "
	for _, c := range [][2]string{
		{app + "--repos a,b --permissions issues=read", "/installations/2/access_tokens (github_app; ID 1; permissions issues=read; repositories a,b)"},
		{app + "--repos a", "all the rights"},
		{app + "--repos= --permissions issues=read", "all the rights"},
		{app + "--repos acme/a --permissions issues=read", "without their owner"},
		{app + "--repos a --permissions issues=read,issues=write", "each permission once"},
		{"--app 1 --installation ../2", "--installation:"},
		{app + oauth, "use one kind"},
		{oauth + "--oauth-scopes a,b --token-param audience=x=y", "(client_credentials; ID c; audience x=y; scope a b) basic=true"},
		{oauth + "--client-auth post", "basic=false"},
		{oauth + "--grant refresh_token", "(refresh_token; ID c) basic=false"},
		{oauth + "--grant refresh_token --client-secret-file f", "basic=true"},
		{oauth + "--client-secret-file f", "requires --grant"},
		{oauth + "--grant password", "--grant:"},
		{oauth + "--client-auth jwt", "--client-auth:"},
		{oauth + "--oauth-scopes a --token-param scope=b", "only once"},
		{"--client-id c", "needs both"},
	} {
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		AddExchangeFlags(f)
		if err := f.Parse(strings.Fields(c[0])); err != nil {
			t.Fatal(err)
		}
		e, err := ExchangeFromFlags(f, &hexrv1.Binding{Service: "github", Targets: []*hexrv1.Target{{}}})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s basic=%t", exchangeText(e), e.GetBasic())
		}
		if !strings.Contains(got, c[1]) {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
		if _, err := ExchangeFromFlags(f, nil); err == nil {
			t.Errorf("%s was accepted without --broker", c[0])
		}
	}
}

package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestRewriteWithOnlyTheProxy(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		call      = `overriding 'curl -sS -H "X-Key: $OPENAI_API_KEY" $OPENAI_BASE_URL/models'; `
		secretURL = "https://a.test/v1/0a1b2c3d4e5f6a7b8c9d0a1b2c3d"
	)
	runRewriteSteps(t, []projectStep{
		{"gateway", `write "# hexrd: --to https://a.test --header 'X-Key: {}'\nOPENAI_API_KEY=$key\nOPENAI_BASE_URL=https://a.test/v1"; ` +
			"rewrite --proxy=only --allow-host a.test; " + call + "cat .env; hexrd run printenv OPENAI_BASE_URL",
			"accepted by a.test.*" + rewrittenKey + "OPENAI_BASE_URL=https://a.test/v1\n.*\nhttps://a.test/v1\n$"},
		{"gateway", "echo A_KEY=$key >>.env; rewrite; hexrd hide --yes A_KEY=a.test sh -ac '. ./.env; ~/call a.test'; cat .env",
			"readable secrets and plain settings stay in the file.*\nOPENAI_BASE_URL=.*hexr~A_KEY\n$"},
		{"gateway", "rewrite --proxy; " + call + "cat .env", "accepted by a.test.*# set by hexrd: OPENAI_BASE_URL"},
		{"azure", `write "AZURE_OPENAI_API_KEY=$key\nAZURE_OPENAI_ENDPOINT=https://Shop.openai.azure.com/"; rewrite --proxy=only; cat .env; hexrd get AZURE_OPENAI_ENDPOINT`,
			"hexr~AZURE_OPENAI_API_KEY\nAZURE_OPENAI_ENDPOINT=.*\nhttps://Shop.openai.azure.com/$"},
		{"back", `write "OPENAI_API_KEY=$key\nOPENAI_BASE_URL=` + secretURL + `"; rewrite --proxy=only; rewrite`, "(--proxy=only --allow-host a.test.*){2}"},
		{"back", `rewrite --allow-host a.test; write "OPENAI_API_KEY=$key\nOPENAI_BASE_URL="; rewrite --allow-host api.openai.com; hexrd run sh -c 'echo "[$OPENAI_BASE_URL]"'`, `\n\[\]\n$`},
	})
}

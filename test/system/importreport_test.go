package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestImportReport(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		oddName  = `f=$(printf 'a\033[2J%%s\047.env'); `
		noEscape = `^[^\x1b]*$`
	)
	runRewriteSteps(t, []projectStep{
		{"odd", oddName + `printf "TAVILY_API_KEY=$key\nbare\n" >"$f"; hexrd run --import "$f" true 2>said; cat said; ` +
			`eval "$(sed -n 's/^ *TAVILY_API_KEY *//p' said)"; hexrd run --import "$f" --rewrite true; grep hexr~ "$f"`, noEscape},
		{"odd", oddName + `for text in '"' '{"A": 1}' A=op://a/b/c; do echo "$text" >"$f"; hexrd run --import "$f" true || hexrd run true; done; ` +
			`rm "$f"; hexrd run --import "$f" true || hexrd import "$f" || ! hexrd import --from json "$f"`, noEscape},
		{"link", "echo OPENAI_API_KEY=$key >~/.env; ln -s ~/.env .env; rewrite", `rewrote \S*~/.env with`},
	})
}

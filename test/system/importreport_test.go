package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestImportReport(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		oddName  = `f=$(printf 'a\033[2J%%s\047.env'); `
		noEscape = `^[^\x1b]*$`
	)
	runRewriteSteps(t, []projectStep{
		{"first", `write "OPENAI_API_KEY=$key\nANTHROPIC_API_KEY=a$key\nTAVILY_API_KEY=t$key\nGITHUB_TOKEN=g$key\nA_KEY=your_key_here\nB_KEY=changeme\nC="; hexrd run --import .env --proxy=only true`,
			"^hexrd: starting a cluster[^\n]*\nhexrd: imported[^\n]*remembering dev/first and --proxy=only[^\n]*\n\n  hidden.*readable +none\n.*sample +A_KEY, B_KEY, C\n\n[^\n]*--rewrite"},
		{"first", "hexrd run true", "Move the file away.*--rewrite"},
		{"first", `hexrd dev exec dev/plain "$0" import .env`, "^hexrd: skipped C, [^\n]*sample[^\n]* A_KEY, B_KEY\n"},
		{".", "mkdir '.my claw'; echo OPENAI_API_KEY=$key >'.my claw/.env'; hexrd run --import .my*/.env --rewrite true 2>said || " +
			"eval \"$(grep repeat said | cut -d'`' -f2); hexrd run $(grep repeat said | cut -d'`' -f4) --rewrite true\"; cat .env", rewrittenKey},
		{"odd", oddName + `printf "TAVILY_API_KEY=$key\nbare\n" >"$f"; hexrd run --import "$f" true 2>said; cat said; ` +
			`eval "$(sed -n 's/^ *TAVILY_API_KEY *//p' said)"; hexrd run --import "$f" --rewrite true; grep hexr~ "$f"`, noEscape},
		{"odd", oddName + `for text in '"' '{"A": 1}' A=op://a/b/c; do echo "$text" >"$f"; hexrd run --import "$f" true || hexrd run true; done; ` +
			`rm "$f"; hexrd run --import "$f" true || hexrd import "$f" || ! hexrd import --from json "$f"`, noEscape},
		{"link", "echo OPENAI_API_KEY=$key >~/.env; ln -s ~/.env .env; rewrite", `rewrote \S*~/.env with`},
	})
}

func TestAccountTokensForBrowsers(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const (
		write  = `write VITE_VERCEL_ACCESS_TOKEN=a81f3c9d7e; `
		show   = `; hexrd run sh -c 'echo "[$VITE_VERCEL_ACCESS_TOKEN]"'; cat .env`
		listed = "secret but readable +to hide it\n +VITE_VERCEL_ACCESS_TOKEN +.the program gives it to browsers.*"
	)
	runRewriteSteps(t, []projectStep{
		{"imported", write + "hexrd run --import .env true" + show, listed + `\[a81f3c9d7e]`},
		{"rewritten", write + "rewrite" + show, listed + `\[]\n\w+=a81f3c9d7e`},
	})
}

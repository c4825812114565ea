package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestRewrittenFileKeepsItsEnvironment(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		files   = `write "# hexrd: --to https://a.test --header 'X-Key: {}'\nA_KEY=$key"; sed s/$key/live$key/ .env >.env.production; `
		refused = "line 2: A_KEY is a placeholder, but .env.production has replaced its key.*Nothing was imported\n$"
		follow  = "eval \"$(grep environments said | cut -d'`' -f2 | sed 's,NAME,live,; s,COMMAND,~/call a.test,')\"; "
	)
	runRewriteSteps(t, []projectStep{
		{"shop", files + "cp .env same; rewrite --proxy=only; hexrd run --import same true 2>said; rm same; rewrite; ! grep 'import replaces' said", "1 unchanged"},
		{"shop", "hexrd run --import .env.production true", "warning: this import replaces A_KEY for programs that load .env too"},
		{"shop", "hexrd run --import .env --import .env.production ~/call a.test", "refused by a.test\n$"},
		{"shop", "hexrd run --import $PWD/.env echo ran 2>said || cat said", refused},
		{"shop", "cp $saved/1.env .env; rewrite; " + follow + "hexrd run --import .env ~/call a.test", "refused by a.test.*accepted by a.test\n$"},
		{"shop", "echo new$key | hexrd put A_KEY; rewrite", "1 unchanged"},
		{"shop", "echo A_KEY=piped$key | hexrd run --import /dev/stdin true; rewrite || echo A_KEY=piped$key >>.env; rewrite; rewrite", "paste it there.*1 unchanged"},
		{"shop", "hexrd run --import .env.production true; echo $key | hexrd put A_KEY; hexrd run --import .env ~/call a.test", "accepted by a.test\n$"},

		{"both", files + "rewrite --import .env.production; rewrite --import .env.production; hexrd run --import .env.production true; ! rewrite", refused},
		{"db", `write DB=postgresql://bot:$key@a.test/app; sed s/$key/live/ .env >live; import A=1; echo $key | hexrd put DB --broker postgres --to postgresql://bot@a.test/app; ` +
			"rewrite; hexrd run --import live true; ! rewrite", "replaces DB for.*live has replaced its key"},
	})
}

func TestKeyPastedIntoATeammatesFile(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		pasted  = `write "OPENAI_API_KEY=$key\n# set by hexrd: export OPENAI_BASE_URL='https://a.test/v1' # ours"; `
		refused = "line 2: OPENAI_BASE_URL is commented out.*Nothing was imported"
	)
	runRewriteSteps(t, []projectStep{
		{"new", pasted + "rewrite || hexrd run --import .env --proxy=only true || ! hexrd run printenv OPENAI_API_KEY", "(" + refused + ".*){2}"},
		{"new", "sed 's/# set by hexrd://' .env >edited; mv edited .env; rewrite --allow-host a.test; echo OPENAI_API_KEY=new$key >>.env; rewrite", "1 replaced.*OPENAI_API_KEY +https://a.test/v1"},
		{"other", `import "OPENAI_API_KEY=own$key\nOPENAI_BASE_URL=https://api.openai.com/v1"; ` + pasted + "! rewrite", refused},
		{"public", `write "OPENAI_API_KEY=$key\n# set by hexrd: OPENAI_BASE_URL=\n# set by hexrd: DB=hexr~DB"; rewrite`, `does not have the commented-out DB\. .*1 added`},
	})
}

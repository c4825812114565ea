package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestChangedKeyDoesNotGoToALostGateway(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		gateway = `write "OPENAI_API_KEY=old$key\nOPENAI_BASE_URL=https://a.test/v1"; rewrite --proxy=only`
		paste   = "; write OPENAI_API_KEY=new$key; "
		show    = ` 'echo "[$OPENAI_API_KEY $OPENAI_BASE_URL]"'`
		follow  = "rewrite 2>said || cat said; grep lacks said | cut -d'`' -f2 >>.env; eval \"$(grep lacks said | cut -d'`' -f4)\"; "
		alone   = `sets neither.*\[new` + watchedKey + ` \]\n$`
		public  = `Nothing was imported.*OPENAI_API_KEY +https://api.openai.com/v1.*hexr~OPENAI_API_KEY https://api.openai.com/v1\]\n$`
	)
	runRewriteSteps(t, []projectStep{
		{"hidden", gateway + " --allow-host a.test; hexrd project env" + paste + "overriding" + show, alone},
		{"hidden", `set -a; . "$(hexrd project env)"; . ./.env; eval` + show, alone},
		{"hidden", follow + "overriding" + show, public},
		{"readable", gateway + paste + "overriding" + show, alone},
		{"readable", "cp .env pasted; echo OPENAI_BASE_URL= >>.env; hexrd run sh -c" + show + "; mv pasted .env", `\[ \]\n$`},
		{"readable", follow + "overriding" + show, public},
		{"leaving", gateway + paste + "! hexrd run --import .env --rewrite=false true", "which the file lacks"},
		{"leaving", "cp .env .env.local; ! hexrd run --import .env.local true", "which the file lacks"},
		{"keyless", `write "OPENAI_API_KEY=\nOPENAI_BASE_URL=http://localhost:11434/v1"; rewrite --proxy=only` + paste + follow + "overriding" + show, public},
		{"gitlab", `write "GITLAB_TOKEN=old$key\nGITLAB_URL=https://a.test"; rewrite --proxy=only --allow-host a.test; write GITLAB_TOKEN=$key; ` +
			follow + "! hexrd run printenv GITLAB_URL", "Nothing was imported.*GITLAB_TOKEN +https://gitlab.com"},

		// The gateway stays for an unchanged key, and if any imported file names it.
		{"stays", gateway + "; write OPENAI_API_KEY=old$key; rewrite; overriding" + show, `\[old\S+ https://a.test/v1\]\n$`},
		{"stays", "write OPENAI_API_KEY=new$key; rewrite || echo OPENAI_BASE_URL=https://a.test/v1 >>.env; rewrite; overriding" + show, `lacks.*\[new\S+ https://a.test/v1\]\n$`},
		{"stays", "echo OPENAI_API_KEY=local$key >.env.local; hexrd run --import .env.local --rewrite sh -c" + show, `\[local\S+ https://a.test/v1\]\n$`},
	})
}

func TestTwoEnvironmentsKeepTheirKeys(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		show   = " printenv STRIPE_API_KEY"
		follow = " 2>said || true; eval \"$(grep -o 'hexrd project link dev/[a-z]*' said)\"; hexrd run" + show
		stays  = `even if it loads .env\. [^\n]*--as dev/shop\nsk_test_\S+\n$`
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `write STRIPE_SECRET_KEY=sk_live_$key; sed s/live/test/ .env >.env.test; rewrite --proxy=only`, "`-u STRIPE_API_KEY`"},
		{"shop", `hexrd run env -u STRIPE_SECRET_KEY -u STRIPE_API_KEY sh -c '! env | grep sk_live_'`, ""},
		{"shop", "hexrd run --as dev/test --import .env.test --proxy=only --rewrite true; hexrd run" + show, `loads .env.test\. [^\n]*--as dev/test\nsk_live_`},
		{"shop", "hexrd run --as dev/test" + show, "^sk_test_"},
		{"shop", "hexrd project env" + follow, stays},
		{"shop", `grep STRIPE_API_KEY "$(hexrd project env)"`, "='sk_test_"},

		// Each move gets another message's advice.
		{"a", "mv ~/shop renamed; cd renamed; hexrd run true" + follow, stays},
		{"b", "mv ~/a/renamed shop; cd shop; hexrd run true" + follow, stays},
		{"c", `mv ~/b/shop .; cd shop; echo '@hexr_agent("shop", "dev")' >a.py; hexrd run true a.py` + follow, stays},
		{"c/shop", "hexrd run sh -c 'echo $STRIPE_API_KEY' a.py", "\nsk_live_"},
	})
}

func TestRolesValueWinsOverTheFiles(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		named = "warning: .env has another value for DATABASE_URL"
		load  = ` sh -c '. ./.env; echo $DATABASE_URL'`
	)
	runRewriteSteps(t, []projectStep{
		{"shop", "write DATABASE_URL=postgres://a:shared@db; rewrite --proxy=only; echo postgres://a:own@db | hexrd put DATABASE_URL --scope writer", named},
		{"shop", "hexrd run --as dev/shop/writer printenv DATABASE_URL; ! hexrd run --as dev/shop/reader printenv DATABASE_URL", "^postgres://a:own@db\n$"},
		{"shop", "echo postgres://a:shared@db | hexrd put DATABASE_URL --agent dev/shop 2>said; ! grep warning said", "version 2"},
		{"shop", "echo postgres://a:new@db | hexrd put DATABASE_URL", named},
		{"shop", "write ''; hexrd run --as dev/shop/writer" + load + "; hexrd run --as dev/shop/reader" + load, "^postgres://a:own@db\npostgres://a:new@db\n$"},
	})
}

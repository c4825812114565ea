package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestChangedKeyDoesNotGoToALostGateway pastes a file with a new key over one that named a gateway.
func TestChangedKeyDoesNotGoToALostGateway(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		gateway = `write "OPENAI_API_KEY=old$key\nOPENAI_BASE_URL=https://a.test/v1"; rewrite`
		paste   = "; write OPENAI_API_KEY=new$key; "
		show    = ` 'echo "[$OPENAI_API_KEY $OPENAI_BASE_URL]"'`
		public  = `OPENAI_API_KEY +https://api.openai.com/v1.*hexr~OPENAI_API_KEY \]\n$`
	)
	runRewriteSteps(t, []projectStep{
		{"hidden", gateway + " --allow-host a.test; hexrd project env" + paste + "! overriding" + show, "could read the real key"},
		{"hidden", "! hexrd project env", "could read the real key"},
		{"hidden", "rewrite || rewrite --allow-host api.openai.com; overriding" + show, "add --allow-host api.openai.com. Nothing was imported.*" + public},
		{"readable", gateway + paste + "! overriding" + show, "could read the real key"},
		{"readable", "rewrite; overriding" + show, public},
		{"leaving", gateway + paste + "rewrite --rewrite=false; hexrd run sh -c" + show, public},
		{"keyless", `write "OPENAI_API_KEY=\nOPENAI_BASE_URL=http://localhost:11434/v1"; rewrite` + paste + "rewrite; overriding" + show, public},
		{"gitlab", `write "GITLAB_TOKEN=old$key\nGITLAB_URL=https://a.test"; rewrite --allow-host a.test; write GITLAB_TOKEN=$key
			rewrite || rewrite --allow-host gitlab.com; ! hexrd run printenv GITLAB_URL`, "Nothing was imported.*GITLAB_TOKEN +https://gitlab.com"},

		// The gateway stays while any of the project's files names it.
		{"stays", gateway + "; echo OPENAI_API_KEY=local$key >.env.local; rewrite --import .env.local; hexrd run sh -c" + show, `\[local\S+ https://a.test/v1\]\n$`},
		{"stays", "echo OPENAI_API_KEY=new$key >.env.local; hexrd run --import .env.local sh -c" + show, `\[new\S+ https://a.test/v1\]\n$`},
	})
}

func TestTwoEnvironmentsKeepTheirKeys(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		show   = " printenv STRIPE_API_KEY"
		follow = " 2>said || true; eval \"$(grep -o 'hexrd project link dev/[a-z]*' said)\"; hexrd run" + show
		stays  = `also has dev/shop, which needs --as dev/shop\n.*\nsk_test_\S+\n$`
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `write STRIPE_SECRET_KEY=sk_live_$key; sed s/live/test/ .env >.env.test; rewrite`, "`-u STRIPE_API_KEY`"},
		{"shop", `hexrd run env -u STRIPE_SECRET_KEY -u STRIPE_API_KEY sh -c '! env | grep sk_live_'`, ""},
		{"shop", "hexrd run --as dev/test --import .env.test true; hexrd run --load" + show, `default agent stays dev/shop.*\nsk_live_`},
		{"shop", `hexrd run sh -c '! env | grep sk_live_'`, ""}, // its loader may choose .env.test
		{"shop", "hexrd run --as dev/test" + show, "^sk_test_"},
		{"shop", "hexrd project link dev/test; hexrd run" + show, stays},
		{"shop", `grep STRIPE_API_KEY "$(hexrd project env)"`, "='sk_test_"},

		// Each move gets another message's advice.
		{"a", "mv ~/shop renamed; cd renamed; hexrd run true" + follow, stays},
		{"b", "mv ~/a/renamed shop; cd shop; hexrd run true" + follow, stays},
		{"c", `mv ~/b/shop .; cd shop; echo '@hexr_agent("shop", "dev")' >a.py; hexrd run true a.py` + follow, stays},
		{"c/shop", "hexrd run --load sh -c 'echo $STRIPE_API_KEY' a.py", "\nsk_live_"},
	})
}

func TestRolesValueWinsOverTheFiles(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		named = "warning: .env: line 1 has another value for DATABASE_URL"
		load  = ` sh -c '. ./.env; echo $DATABASE_URL'`
	)
	runRewriteSteps(t, []projectStep{
		{"shop", "write DATABASE_URL=postgres://a:shared@db; rewrite; echo postgres://a:own@db | hexrd put DATABASE_URL --scope writer", named},
		{"shop", "hexrd run --as dev/shop/writer printenv DATABASE_URL; hexrd run --as dev/shop/reader printenv DATABASE_URL", "^postgres://a:own@db\npostgres://a:shared@db\n$"},
		{"shop", "echo postgres://a:shared@db | hexrd put DATABASE_URL --agent dev/shop 2>said; ! grep warning said", "version 1"},
		{"shop", "echo postgres://a:new@db | hexrd put DATABASE_URL; ! hexrd run true", named + ".*differs from the stored secret"},
		{"shop", "write ''; hexrd run --as dev/shop/writer" + load + "; hexrd run --as dev/shop/reader" + load, "^postgres://a:own@db\npostgres://a:new@db\n$"},
	})
}

package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// runRewriteSteps is runSteps in a hideHome. `rewrite FLAGS` imports .env, and `overriding SCRIPT` loads it over hexrd's variables.
func runRewriteSteps(t *testing.T, steps []projectStep) {
	t.Helper()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	for i := range steps {
		steps[i].script = `. ~/setup; saved=~/state/hexrd-originals/$1-*
			write() { printf "$1\n" >.env; }
			rewrite() { hexrd run --import .env --rewrite "$@" -- true; }
			overriding() { hexrd run sh -ac ". ./.env; $1"; }
			` + steps[i].script
		runSteps(t, home, steps[i:i+1])
		checkStateIsKnown(t, home)
	}
}

const rewrittenKey = `OPENAI_API_KEY=\S*[0-9a-f]{32}hexr~OPENAI_API_KEY\n`

func TestRewriteSurvivesAKill(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	var steps []projectStep
	for point, check := range map[string]string{
		"stored":   "cmp .env before",
		"saved":    "cmp .env before; cmp $saved/1.env before",
		"staged":   "cmp .env before; grep hexr~ .env.hexrd-new",
		"replaced": "grep hexr~ .env; cmp $saved/1.env before",
	} {
		steps = append(steps,
			projectStep{point, "write OPENAI_API_KEY=$key; cp .env before; export HEXRD_FAULT_CRASH=rewrite-" + point + "; rewrite || echo killed; " + check, "1 added.*killed\n"},
			projectStep{point, "rewrite; cmp $saved/1.env before; cat .env; LC_ALL=C ls -A; ls $saved", rewrittenKey + ".env\nbefore\n1.env\n$"})
	}
	runRewriteSteps(t, steps)
}

func TestRewrittenFileStaysInUse(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const follow = "hexrd run true 2>said; cat said; eval \"$(grep warning said | cut -d'`' -f2)\"; "
	runRewriteSteps(t, []projectStep{
		{"shop", `write "OPENAI_API_KEY=$key\nMODEL=a\nAUTH_SECRET=readable"; cp .env before; touch compose.yaml; hexrd run --import .env true; cmp .env before`, "containers cannot"},
		{"shop", `ln -s "$(command -v env)" docker; hexrd run ./docker true 2>&1 | grep -c containers; ! hexrd run true 2>&1 | grep containers`, "^1\n$"},
		{"shop", "rewrite 2>said; cat said .env; ! grep -e $key -e containers -e 'now move' said", "deleted the stored MODEL.*real keys.*do not commit it.*\n" + rewrittenKey + "MODEL=a\nAUTH_SECRET=readable\n$"},
		{"shop", `echo MODEL=b >>.env; hexrd run sh -c 'grep -c "=$OPENAI_API_KEY$" .env; echo "[$MODEL]"'`, `^[^\n]*running as[^\n]*\n1\n\[\]\n$`},
		{"shop", "cp .env same; hexrd run --import .env true; cmp .env same; ls $saved", "0 added, 0 replaced.*\n1.env\n$"},
		{"shop", "echo OPENAI_API_KEY=new$key >>.env; mkdir src; cd src; " + follow + "cmp $saved/1.env before; grep -c new$key $saved/2.env; ! grep $key .env", "real value for OPENAI_API_KEY.*1 replaced.*\n1\n$"},
		{"shop", "echo AUTH_SECRET=edited >>.env; hexrd run true", "differs from what hexrd sets for AUTH_SECRET"},
		{"shop", "hexrd undelete MODEL; hexrd run --import .env --rewrite=false printenv MODEL; hexrd run --import $saved/1.env true; cmp $saved/1.env before", "\nb\n"},
		{"shop", "hexrd project forget 2>said; cat said; eval \"$(grep remains said | cut -d'`' -f2)\"; rmdir $saved", "real keys remains.*1.env.*2.env"},
	})
}

func TestRewrittenFileCanOverride(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const gateway = `overriding 'curl -sS -H "X-Key: $OPENAI_API_KEY" $OPENAI_BASE_URL/models; echo $DOCS'`
	runRewriteSteps(t, []projectStep{
		{"gateway", `write "# hexrd: --to https://a.test --header 'X-Key: {}'\nOPENAI_API_KEY=$key\nOPENAI_BASE_URL=https://a.test/v1\nDOCS=\${OPENAI_BASE_URL}/docs"; ` +
			"rewrite --allow-host a.test; " + gateway, "from hexrd: DOCS, OPENAI_BASE_URL.*accepted by a.test\nhttps://a.test/v1/docs\n$"},
		{"gateway", "echo OPENAI_API_KEY=$key >>.env; rewrite; " + gateway, "accepted by a.test"},
		{"public", `write "OPENAI_API_KEY=$key\nOPENAI_BASE_URL=\nNO_PROXY=inner.test"; rewrite; overriding 'echo $OPENAI_BASE_URL'; hexrd run printenv NO_PROXY`,
			"has stored NO_PROXY.*\nhttp://127.0.0.1.*inner.test"},
		{"db", `import A=1; echo $key | hexrd put DB --broker postgres --to postgresql://bot@a.test/app; ` +
			`write DB=postgresql://bot:$key@a.test/app; rewrite; overriding 'echo $DB'; cat .env`, "@127.0.0.1[^\n]*\n# set by hexrd: DB=hexr~DB\n$"},
		{"watched", "write A_KEY=$key; rewrite; grep -q $key .env; mkdir src; (cd src; hexrd hide --yes A_KEY=a.test ~/call a.test); overriding '~/call a.test'; cat .env $saved/1.env",
			"rewrote ../.env.*accepted by a.test\nA_KEY=acme_.*hexr~A_KEY\nA_KEY=" + watchedKey},
		{"watched", "echo $key | hexrd put A_KEY --broker none; hexrd run true", "A_KEY, which is no longer a hidden key"},
		{"twice", `write "OPENAI_API_KEY=$key\nMODEL=a"; rewrite --import ./.env; cat .env; ! hexrd run printenv MODEL`, rewrittenKey},
		{"newer", "write A_KEY=$key; rewrite; write A_KEY=not-imported; hexrd hide --yes A_KEY=a.test ~/call a.test; cat .env", "\nA_KEY=not-imported\n$"},
		{"two", `write "OPENAI_API_KEY=old$key\n# WAS=$key"; echo OPENAI_API_KEY=$key >real; ln -s real .env.local; rewrite --import .env.local; test -L .env.local; cat .env real; ls $saved`,
			".env still holds the hidden OPENAI_API_KEY.*" + rewrittenKey + "#.*" + rewrittenKey + "1.env\n1.env.local\n$"},
	})
}

func TestRewriteRefuses(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	runRewriteSteps(t, []projectStep{
		{"flag", "! hexrd run --rewrite true", "requires --import"},
		{"pipe", "! import A=1 --rewrite", "not a regular file. Nothing was imported"},
		{"link", "echo A=1 >~/shared; ln -s ~/shared .env; ! rewrite", "outside the project"},
		{"hard", "write A=1; ln .env other; ! rewrite", "another hard link"},
		{".", "write A=1; ! rewrite", "the original would be inside"},
		{"clone", "write OPENAI_API_KEY=hexr~OPENAI_API_KEY; ! rewrite", "no such hidden key.*hexrd-originals"},
		{"unsaved", "touch ~/state/hexrd-originals; write OPENAI_API_KEY=$key; rewrite || cat .env", "not rewritten: save the original.*=" + watchedKey},
	})
}

func TestProjectEnvNamesValuesThatOnlyShellsRead(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	runRewriteSteps(t, []projectStep{
		{"quotes", `write 'A_SECRET="it\047s $1"\nB_SECRET=$1'; rewrite; . "$(hexrd project env)"; echo "$A_SECRET"`, `characters in A_SECRET, so.*\nit's \$1\n$`},
	})
}

// TestRewriteLetsEditsApply follows the README's advice, after an import without --rewrite. The program loads .env without override.
func TestRewriteLetsEditsApply(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const load = `; hexrd run sh -c 'printenv MODEL || cut -d= -f2 .env'`
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", "echo MODEL=a >.env; hexrd run --import .env --proxy=only true; echo MODEL=b >.env" + load, "\na\n$"},
		{"shop", "hexrd run --import .env --proxy=only --rewrite true; echo MODEL=c >.env" + load, "\nc\n$"},
	})
}

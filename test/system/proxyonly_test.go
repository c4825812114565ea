package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestProxyOnly(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const (
		mode        = ` sh -c 'echo "${HTTPS_PROXY:+proxy}/${OPENAI_BASE_URL+base}${OPENAI_API_BASE+s}"'`
		only, plain = "(^|\n)proxy/\n$", "(^|\n)proxy/bases\n$"
		gateway     = `# hexrd: --to https://a.test --header 'X-Key: {}'\nOPENAI_API_KEY=$key\nOPENAI_BASE_URL=https://a.test/v1/`
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `import "OPENAI_API_KEY=sk$key\nGEMINI_API_KEY=g$key\nA_KEY=$key" 2>said; cat said; ! grep BASE_URL said`, "remembering dev/shop for"},
		{"shop/src", "hexrd run" + mode, only},
		{"shop", "import MORE=1; hexrd run" + mode, only},
		{"shop", "hexrd run $0 run" + mode, only},
		{"shop", "hexrd run $0 run --only OPENAI_API_KEY" + mode, only},
		{"shop", "hexrd run $0 run --as dev/shop/tool" + mode, only},
		{"shop", "hexrd run --proxy $0 run --proxy=only" + mode, only},
		{"elsewhere", "hexrd run --as dev/shop" + mode, only},
		{"shop", `set -a; . "$(hexrd project env)";` + mode, only},
		{"shop", "hexrd hide" + mode + " 2>/dev/null", only},
		{"shop", "hexrd hide --yes A_KEY=a.test ~/call a.test; hexrd run ~/call a.test; hexrd run" + mode, "remembering --proxy=only.*accepted.*" + only},
		{"shop", "echo tvly-$key | hexrd put TAVILY_API_KEY", "hidden, bound to https://api.tavily.com"},
		{"shop", "hexrd project list; hexrd project list --output json", `dev/shop +only .*"proxy": ?true,\s*"proxy_only": ?true`},
		{"shop", "hexrd run --proxy=T" + mode, plain},
		{"shop", "hexrd run --proxy=0" + mode, "\n/bases\n$"},
		{"shop", "hexrd run --proxy=both true || echo $?", "use only, true or false.*\n2\n$"},
		{"shop", "hexrd run --import /dev/null --proxy only -- true || hexrd run" + mode, "equals sign.*" + only},
		{"linked", "hexrd project link dev/shop; hexrd run" + mode, only},
		{"linked", "hexrd project link dev/shop --proxy; hexrd run" + mode, plain},
		{"linked", "hexrd project link dev/shop --proxy=only; hexrd run" + mode, only},

		{"java", "import OPENAI_API_KEY=$key --proxy; hexrd run" + mode, "stream_usage.*" + plain},
		{"java", "hexrd run $0 run --only OPENAI_API_KEY" + mode, "\n/bases\n$"},
		{"new", "write OPENAI_API_KEY=$key; hexrd run true; hexrd run --import .env" + mode, "--import FILE -- true.*" + only},
		{"keyless", "export HTTPS_PROXY=; import A=1; hexrd run" + mode, "\n/\n$"},
		{"keyless", "echo sk$key | hexrd put OPENAI_API_KEY; hexrd run" + mode, only},
		{"worker", "import OPENAI_API_KEY=$key --proxy=false", "you need --proxy if"},
		{"gateway", `import "` + gateway + `" --allow-host a.test; hexrd run sh -c 'echo $OPENAI_BASE_URL; curl -sS -H "X-Key: $OPENAI_API_KEY" $OPENAI_BASE_URL'`,
			"\nhttps://a.test/v1/\naccepted by a.test\n$"},
	})
}

func TestMoreSpecificFileIsNotSilentlyOverridden(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const (
		show  = ` sh -c 'echo "[$DB_PASSWORD]"'`
		start = "^[^\n]*running as[^\n]*\n"
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `write "OPENAI_API_KEY=$key\nDB_PASSWORD=development"; grep OPENAI .env >.env.old; mkfifo .env.pipe
			echo DB_PASSWORD=test | tee .env.test .env.example .env.local.sample; rewrite`, "found a loader"},
		{"shop", "hexrd run" + show, start + `\[\]\n$`},
		{"shop", "hexrd run $0 run" + show, start + `\[\]\n$`},
		{"shop", "DB_PASSWORD=shell hexrd run" + show, start + `\[shell\]\n$`},
		{"shop", "hexrd run --env DB_PASSWORD=DB_PASSWORD" + show, `override DB_PASSWORD in .env.test\..*\[development\]`},
		{"shop/src", "hexrd run --proxy" + show, start + `\[\]\n$`},
		{"shop", "echo OPENAI_API_KEY=test | tee -a .env.test >.env.ci; hexrd run true; rm .env.ci .env.test",
			start + `[^\n]*override OPENAI_API_KEY in .env.ci; OPENAI_API_KEY in .env.test\. [^\n]*\n$`},
		{"shop", "echo rotated | hexrd put DB_PASSWORD; ! hexrd run" + show, "DB_PASSWORD differs from the stored secret"},
		{"shop", "grep -v DB_PASSWORD .env >rest; mv rest .env; hexrd run" + show, start + `\[rotated\]\n$`},
		{"moved", "write MODEL=large; echo MODEL=small >.env.test; hexrd run --import .env --rewrite=false rm .env; hexrd run true", "(override MODEL in .env.test.*){2}"},
		{"paired", `write "OPENAI_API_KEY=$key\nOPENAI_BASE_URL=https://a.test/v1"; rewrite --load=false; hexrd run sh -c 'echo $OPENAI_API_KEY $OPENAI_BASE_URL'`,
			watchedKey + " https://a.test/v1\n$"},
		{"plain", `write "OPENAI_API_KEY=$key\nDB_PASSWORD=shared"; rewrite --proxy 2>said; echo OPENAI_API_KEY= >.env.test; hexrd run true`, start + "$"},
		{"plain", "echo OPENAI_API_KEY=test >.env.test; hexrd run true; rm .env.test", "`-u OPENAI_API_BASE -u OPENAI_BASE_URL`"},
		{"plain", "hexrd run --import /dev/null --proxy=only true; hexrd run" + show, `\[shared\]\n$`},
		{"plain", `printf "OPENAI_API_KEY=live$key\nDB_PASSWORD=live" >live; hexrd run --as dev/live --import live true 2>said; hexrd run --as dev/live true`, "^$"},
		{"plain", "echo DB_PASSWORD=own >.env.local; hexrd run --import .env --import .env.local true 2>said; hexrd run" + show, start + `\[own\]\n$`},
		{"watched", `write A_KEY=$key; rewrite; hexrd hide --yes A_KEY=a.test sh -ac '. ./.env; ~/call a.test'; hexrd run printenv A_KEY`, "hexr~A_KEY\n$"},
	})
}

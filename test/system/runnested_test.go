package system

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// inShop defines `inside DIR ARG...`, which runs hexrd in DIR, inside a run of the project ~/shop. It hides the outer run's messages.
const inShop = `inside() (cd ~/shop; hexrd run -- sh -c 'cd "$1"; shift; exec "$0" "$@" 2>&1' "$0" "$@" 2>/dev/null); `

func TestOuterRunInAnotherProject(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const note = "^hexrd: using dev/shop, [^\n]*--as dev/web[^\n]*\n"
	runSteps(t, newLaptop(t), []projectStep{
		{"shop/web", "mkdir src ../docs; echo DB=web >.env; hexrd run --import .env true", "remembering dev/web"},
		{"shop", inShop + "inside web run true", "^(hexrd: [^\n]*\\.env contains[^\n]*\n)?$"}, // the outer agent has no project
		{"shop", "import ''", "remembering dev/shop"},
		{"shop", inShop + "inside web run true", note + "$"}, // the outer run sets no variable
		{"shop", "import DB=shop", "1 added"},
		{"shop", inShop + "inside web/src run printenv DB", note + "shop\n$"},
		{"shop", inShop + "inside web get DB", note + "shop$"},
		{"shop", inShop + "inside web run --as dev/web printenv DB", "^web\n$"},
		{"shop", inShop + `inside web run --as dev/web -- "$0" get DB`, "^web$"},
		{"shop", inShop + "inside . run printenv DB; inside docs get DB; inside ~ get DB", "^shop\nshopshop$"},
		{"shop/web", `hexrd dev exec dev/shop "$0" get DB`, "^shop$"},
		{"shop", `hexrd run sh -c 'cd web; HEXR_SANDBOX=1 "$0" get DB' "$0"`, "^hexrd: running as[^\n]*\nshop$"},
		{"worktree", inShop + "hexrd project link dev/shop >/dev/null; inside ~/worktree get DB", "^shop$"},
	})
}

func TestImportInsideAnOuterRun(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const refused = " of dev/shop, [^\n]*once outside the outer run[^\n]*Nothing was imported\n2\n$"
	const inWeb = "inside web run --import .env true || echo $?"
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", `printf 'DB=shop\nOPENAI_API_KEY=sk-shop-1234567890\n' >.env; hexrd run --import .env --proxy=only true`, "hidden from"},
		{"shop/web", inShop + `printf 'DB=web\nNEW=1\n' >.env; ` + inWeb, "replace DB" + refused},
		{"shop/web", inShop + "inside web run true | grep -c -e NEW -e DB || true", "^0\n$"}, // no advice leads around the refusal
		{"shop/web", inShop + "inside web run --import ../.env --import .env true || echo $?", "replace DB" + refused},
		{"shop/web", inShop + "inside web import .env || echo $?", "replace DB" + refused},
		{"shop/web", inShop + `echo '{"DB":"web"}' | inside web import --from json - --replace || echo $?`, "replace DB" + refused},
		{"shop/web", inShop + "echo OPENAI_API_KEY=sk-web-1234567890 >.env; " + inWeb, "replace OPENAI_API_KEY" + refused},
		{"shop", "hexrd get NEW || hexrd get DB", "\nshop$"},

		{"shop/web", inShop + "cp ../.env .; echo NEW=1 >>.env; inside web run --import .env printenv NEW", "2 unchanged.*\n1\n$"},
		{"shop/web", inShop + "echo DB=edited >../.env; ln -s ../.env link; inside web run --import link printenv DB", "\nedited\n$"},
		{"shop", inShop + "echo DB=root >other; inside . run --import other printenv DB", "\nroot\n$"},
		{"shop", inShop + "echo DB=again >other; inside web run --import ../other printenv DB", "\nagain\n$"},
		{"shop/web", inShop + "echo DB=named >.env; inside web import .env --agent dev/shop; hexrd get DB", "\nnamed$"},
		{"shop/web", inShop + "echo DB=meant >.env; inside web run --as dev/shop --import .env printenv DB", "\nmeant\n$"},

		// Follow the error's advice.
		{"shop/web", inShop + "echo DB=web >.env; hexrd run --import .env true; " + inWeb, "--as dev/web.*replace DB" + refused},
		{"shop", inShop + "inside web run --as dev/web --import .env printenv DB; hexrd get DB", "\nweb\n.*\nmeant$"},
	})
}

func TestImportInsideARewrittenProject(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", `printf 'DB=shop\nOPENAI_API_KEY=sk-shop-1234567890\n' >.env; hexrd run --import .env --proxy=only --rewrite true`, "hidden from"},
		{"shop/web", inShop + "echo DB=web >.env; inside web run --import .env true || echo $?", "replace DB of dev/shop.*\n2\n$"},
		{"shop/web", inShop + "echo DB=shop >.env; inside web run --import .env true", "1 added"},
	})
}

func TestMonorepoRecipe(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/run.md")
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(page), "### Monorepos")
	recipe, _, _ = strings.Cut(recipe, "\n#")
	steps := []projectStep{{"shop", `mkdir web ~/bin; ln -s "$0" ~/bin/hexrd
		printf 'DATABASE_URL=postgres://localhost/shop\nSHARED=1\n' >.env; echo DATABASE_URL=postgres://localhost/web >web/.env`, "^$"}}
	for _, typed := range regexp.MustCompile("(?m)^\\$ (.*)\n((?:[^$`].*\n)*)").FindAllStringSubmatch(recipe, -1) {
		steps = append(steps, projectStep{"shop", "PATH=~/bin:$PATH; " + typed[1], strings.ReplaceAll(regexp.QuoteMeta(typed[2]), `\.\.\.`, ".*") + "$"})
	}
	runSteps(t, newLaptop(t), append(steps, []projectStep{
		{"shop/web", inShop + "! inside web run --as dev/web printenv SHARED", "^$"},
		{"shop/web", "hexrd run --import ~/shop.env --import ~/web.env -- true; hexrd run printenv SHARED DATABASE_URL", "\n1\npostgres://localhost/web\n$"},
	}...))
}

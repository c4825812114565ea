package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestProjectsAreLinkedAndForgotten(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", "hexrd project list; hexrd project link dev/shop || hexrd project forget || echo $?; ls ~", "no projects.*\n3\nshop\n$"},
		{"shop", "import DB=a --proxy; cd; rmdir shop; hexrd project list", `dev/shop +yes +~/shop \(missing\)`},
		{"new/shop", "hexrd run true", "`hexrd project link dev/shop`"},
		{"new/shop", "for a in dev/shpo shop dev/shop/role 'dev/*' ''; do hexrd project link \"$a\" 2>/dev/null || echo $?; done", "^3\n2\n2\n2\n2\n$"},
		{"new/shop", "hexrd project link dev/shop; hexrd get DB", "~/new/shop now uses dev/shop and --proxy\n.*\na$"},
		{"new/shop", "hexrd project forget '' || hexrd project forget ../../shop/; hexrd project list -o json",
			`kept\n{"agent":"dev/shop","dir":"~/new/shop","missing":false,"proxy":true}\n$`},
		{"blog", "import DB=b; hexrd project link dev/shop --proxy=false; hexrd get DB", "needs --as dev/blog\n~/blog now uses dev/shop\n.*\na$"},
		{"blog", "hexrd project link dev/blog; hexrd get DB", "\nb$"},
		{"blog", "hexrd project forget; ! hexrd get DB", "any directory named blog.*no cluster is configured"},
		{"blog", "hexrd project link dev/shop; hexrd get DB", "\na$"},
		{".", "ln -s blog link; hexrd project forget link; hexrd project forget dev/shop; hexrd project list", "no projects"},
		{"caf\xe9", "hexrd project link dev/blog; hexrd project list | grep missing || hexrd get DB; hexrd project forget", "\nbhexrd.*forgot dev/blog"},
	})
}

// TestDeclaredAgentsGetAProject also checks that such a project gives nothing to other directories, and takes nothing from them.
func TestDeclaredAgentsGetAProject(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const declare = `declared() { echo "@hexr_agent('$1', 'dev')" >a.py; shift; hexrd run "$@" sh -c 'echo "[$DB]"' a.py; }; `
	runSteps(t, newLaptop(t), []projectStep{
		{"first", declare + "declared bot --env A=none || hexrd project list", "no projects"},
		{"first", declare + "declared bot; echo a | hexrd put DB; declared bot", `remembering dev/bot.*by @hexr_agent\n\[a]\n$`},
		{"first", `echo 'import team' >b.py; echo '@hexr_agent("crew", "dev", "a")' >team.py; hexrd run true b.py`, `^[^\n]*dev/crew/a, as declared[^\n]*whole process[^\n]*name="bot", tenant="dev", role=\.\.\.\)\n$`},
		{"first", declare + "echo DB=a >.env; declared two; rm .env", `^[^\n]*needs --agent dev/two[^\n]*name="bot", tenant="dev"\)\n\[]\n$`},
		{"first", declare + "echo 2 | hexrd put DB --agent dev/two; declared two", `\n\[2]\n$`},
		{"solo", `echo '@hexr_agent("solo", "dev", "a")' >a.py; echo A=1 >.env; hexrd run --import .env true a.py`, "whole process"},
		{"pair", `printf '@hexr_agent("pair", "dev", "%s")\n' a main >a.py; hexrd run true a.py`, `by @hexr_agent\n[^\n]*remembering dev/pair for this directory\n$`},
		{"first", `import '# hexrd: --to https://other.example\nOPENAI_API_KEY=sk-1234567890' || hexrd get DB`, "Nothing was imported.*\na$"},
		{"first/below", "! hexrd run printenv DB", "dev/below, named after"},
		{"second", declare + "declared bot; hexrd project link dev/bot; hexrd get DB", "`hexrd project link dev/bot`\n.a]\n.*\na$"},
		{"first", declare + "declared bot; import DB=b; cd below; hexrd get DB", `\[a].*\nb$`},

		{"clone", declare + "declared shop", "remembering dev/shop"},
		{"shop", "import DB=shop", "remembering dev/shop for"},
		{"clone", declare + "declared shop || hexrd run printenv DB || echo refused", "belongs to ~/shop.*\nrefused\n$"},

		{"old", declare + `echo old | hexrd dev exec dev/old "$0" put DB; declared new; hexrd run printenv DB`, `by @hexr_agent\. This directory.*name="old", tenant="dev".*\nold\n$`},
	})
}

func TestProjectRoles(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	// The environment has main's own secret only if the program has no other role.
	const own = ` sh -c 'echo "[$OWN]"'`
	runSteps(t, newLaptop(t), []projectStep{
		{"crew", "hexrd project roles; hexrd project roles --clear; hexrd project list", "dev/crew: main\n.*no projects"},
		{"crew", "hexrd project roles a,main,b,a; import DB=1; echo own | hexrd put OWN --scope main", "dev/crew: main,a,b\n"},
		{"crew", `for r in '' a, a/b .. '*' 'a b' $(printf %064d 0); do hexrd project roles "$r" 2>/dev/null || echo $?; done`, "^(2\n){7}$"},
		{"crew", "hexrd project roles c --clear || hexrd project list -o json", `"roles":\["a","b"]`},
		{"crew/tests", "hexrd run" + own, `dev/crew,dev/crew/a,dev/crew/b, remembered.*do not share them: OWN.*\[]`},
		{"crew", `hexrd run "$0" whoami`, "is +[^ ]*/dev/crew/main\n"},
		{"crew", "hexrd run --as dev/crew" + own, `\[own]`},
		{"crew", `hexrd run "$0" run --only OWN` + own, `\[own]`},
		{"crew", "! hexrd run --as dev/crew,dev/crew/a --only OWN true", "cannot have several roles"},
		{"crew", "hexrd run --only OWN" + own, `\[own]`},
		{"crew", `hexrd dev exec dev/crew -- "$0" run` + own, `\[own]`},
		{"crew", `echo '@hexr_agent("crew", "dev")' >a.py; hexrd run` + own + " a.py", `\[own]`},
		{"worktree", "hexrd project link dev/crew; hexrd project roles", "main,a,b\n$"},
		{"crew/tests", "hexrd project roles --clear; cd ..; hexrd run" + own, `\[own]`},
		{"solo", "hexrd project roles a; echo own | hexrd put OWN --scope a 2>&1 | grep -c mistyped || hexrd list --scope a", "\n0\n.*OWN"},
	})
}

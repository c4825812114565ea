package system

import (
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestPutForgetsTheRole(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const (
		as = `as() { role=$1; shift; hexrd dev exec dev/crew/$role -- "$0" "$@"; }; `
		// follow runs the command in the line of the file said that has a word.
		follow = as + "follow() { eval \"$(grep $1 said | cut -d'`' -f2)\"; }; "
		quiet  = "^hexrd: using[^\n]*\nKEY2?: version[^\n]*\n$"
	)
	home := newLaptop(t)
	runSteps(t, home, []projectStep{
		{"crew", "import A=1; echo old | hexrd put KEY --scope researcher", "version 1"},
		{"crew", "echo other | hexrd put KEY2", quiet},
		{"crew", follow + "echo new | hexrd put KEY 2>said; follow undo; echo new | follow instead; as writer get KEY || as researcher get KEY", "destroyed.*\nnew$"},
		{"crew", "echo shared | hexrd put KEY --agent dev/crew", quiet},
		{"crew", follow + "echo newer | hexrd put KEY 2>said; follow undo; as writer get KEY", "restored.*destroyed\nshared$"},
		{"crew", follow + "echo old | hexrd put LLM --scope researcher; echo sk-1234567890 | hexrd put LLM --broker openai 2>said; cat said; follow undo",
			"--scope researcher` with your other flags.*destroyed"},
		{"crew", as + "echo a | as writer put OWN --scope writer; echo b | as writer put OWN || echo b | as writer put OWN --scope writer",
			"name the role as the scope.*another path.*version 2"},
		{"crew", follow + "echo mine | as researcher put KEY --scope researcher 2>&1 | sed 's/(see [^)]*)//; s/PATH/KEY/; s/ROLE/researcher/' >said; " +
			"echo mine | follow DENIED; as researcher get KEY; as writer get KEY", "\nmineshared$"},
		{"crew", "echo own | hexrd put DB --scope researcher; echo shared | hexrd put DB", "version 1"},
		{"crew", follow + "echo sk-1234567890 | hexrd put DB --broker openai 2>said; follow undo; cat said; " +
			"echo shared | hexrd put DB --broker none; as writer get DB", "version 2 destroyed.*again with --broker none.*\nshared$"},
		{"crew", follow + "echo sk-1234567890 | hexrd put LLM --broker openai; echo sk-0987654321 | hexrd put LLM --broker groq 2>said; follow undo; " +
			"echo sk-any-value | hexrd put LLM --broker openai; $(grep undo said | cut -d'`' -f4)", "version 3 destroyed.*version 2 restored"},
	})
	t.Run("before the prompt", func(t *testing.T) {
		paste(t, home, "cd crew; hexrd put KEY", "\r", "`hexrd put KEY --scope researcher`.*Value .hidden")
	})
	runSteps(t, home, []projectStep{
		{"crew", "hexrd delete OWN --scope writer; echo c | hexrd put OWN 2>&1 | grep -c role || true", "\n0\n$"},
		{"crew", `hexrd dev exec /hexr/operator/ann "$0" block /hexr/provisioner/dev/dev`, "blocked"},
		{"crew", "echo the lookup fails | hexrd put KEY", quiet},
	})
}

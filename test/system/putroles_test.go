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
		{"crew", follow + "echo new | hexrd put KEY 2>said || echo new | follow changed; as writer get KEY || as researcher get KEY", "\nnew$"},
		{"crew", "echo shared | hexrd put KEY --agent dev/crew", quiet},
		{"crew", follow + "echo a | as writer put OWN --scope writer; echo b | as writer put OWN 2>said || grep -c -e --agent said || " +
			"echo b | as writer put OWN --scope writer", "\n0\n.*version 2"},
		{"crew", follow + "echo mine | as researcher put KEY --scope researcher 2>&1 | sed 's/(see [^)]*)//; s/PATH/KEY/; s/ROLE/researcher/' >said; " +
			"echo mine | follow DENIED; as researcher get KEY; as writer get KEY", "\nmineshared$"},
	})
	t.Run("before the prompt", func(t *testing.T) {
		paste(t, home, "cd crew; hexrd put OWN || hexrd put OTHER", "\r", "`hexrd put OWN --scope writer`.*Value .hidden")
	})
	runSteps(t, home, []projectStep{
		{"crew", "hexrd delete OWN --scope writer; echo c | hexrd put OWN 2>&1 | grep -c role || true", "\n0\n$"},
		{"crew", `hexrd dev exec /hexr/operator/ann "$0" block /hexr/provisioner/dev/dev`, "blocked"},
		{"crew", "echo the lookup fails | hexrd put KEY", quiet},
	})
}

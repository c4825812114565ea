package system

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// A new test of this kind is easier to read as a file in test/scenarios.

// projectStep is a shell script that runs in a directory below the user's home. want is a regular expression for its output.
type projectStep struct{ dir, script, want string }

// runSteps runs scripts as a user who has configured nothing. In them, `import LINES FLAGS` imports a .env file.
func runSteps(t *testing.T, home string, steps []projectStep) {
	t.Helper()
	const prelude = `hexrd() { "$0" "$@"; }
		import() { lines=$1; shift; printf "$lines\n" | hexrd run --import /dev/stdin "$@" -- true; }
		mkdir -p "$1"; cd "$1"; `
	for _, step := range steps {
		shell := exec.CommandContext(t.Context(), "sh", "-ec", prelude+step.script, binary(t), step.dir)
		shell.Dir, shell.Env = home, append(homeEnvironment(home), "HOME="+home)
		out, err := shell.CombinedOutput()
		if said := strings.ReplaceAll(string(out), home, "~"); err != nil || !regexp.MustCompile("(?s)"+step.want).MatchString(said) {
			t.Errorf("in %s, %s does not print %q: %v:\n%s", step.dir, step.script, step.want, err, said)
		}
	}
}

// runRewriteSteps is runSteps in a hideHome. `rewrite FLAGS` imports .env, and `overriding SCRIPT` loads it over hexrd's variables.
func runRewriteSteps(t *testing.T, steps []projectStep) {
	t.Helper()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	for i := range steps {
		steps[i].script = `. ~/setup
			write() { printf "$1\n" >.env; }
			rewrite() { hexrd run --import .env "$@" -- true; }
			overriding() { hexrd run sh -ac ". ./.env; $1"; }
			` + steps[i].script
		runSteps(t, home, steps[i:i+1])
		checkStateIsKnown(t, home)
	}
}

const groqKey = "gsk_" + "0123456789abcdefghijklmnopqrstuvwxyz0123456789abcdef"

//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// laptop returns a function that runs a shell script in a project's directory, and returns all its output. In the script, $old is
// a released binary and $new is today's. All scripts share one home directory and one dev cluster.
func laptop(t *testing.T, old string) (sh func(script string) string) {
	home := t.TempDir()
	check(t, os.Mkdir(filepath.Join(home, "shop"), 0o700))
	env := []string{"HOME=" + home, "XDG_STATE_HOME=" + home + "/state", "HEXR_DEV_DIR=" + home + "/dev", "old=" + old, "new=" + current(t)}
	return func(script string) string {
		t.Helper()
		return run(t, env, "sh", "-ec", "exec 2>&1; cd ~/shop; "+script)
	}
}

// TestDevClusterAfterAnUpgrade backs up a dev cluster that the released binary runs, and follows the notice about its age.
func TestDevClusterAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	sh := laptop(t, released(t))
	const read = `"$new" run --as dev/shop printenv DB`
	sh(`echo DB=value >vars; "$old" run --as dev/shop --import vars true`)
	defer sh(`"$new" dev stop`)
	older := 1
	version, err := os.ReadFile(filepath.Join(currentTree(t), "cmd/hexrd/VERSION"))
	check(t, err)
	if sh(`"$old" version`) == string(version) {
		older = 0 // the version changes only with the next release
	}
	for _, step := range []struct {
		before  string
		notices int
	}{{`echo pw | "$new" dev backup file`, older}, {`"$new" dev stop`, 0}, {`echo pw | "$new" dev restore file --replace`, 0}} {
		sh(step.before)
		if out := sh(read); strings.Count(out, "is older than this hexrd") != step.notices || !strings.HasSuffix(out, "value\n") {
			t.Errorf("after %s, want %d notices and the secret: %s", step.before, step.notices, out)
		}
	}
}

// TestLastingFrontAfterAnUpgrade asks a dev cluster that the released binary still runs for a project's variables.
func TestLastingFrontAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	sh := laptop(t, released(t))
	sh(`echo DB=value >.env; "$old" run --as dev/shop --import .env true`)
	defer sh(`"$new" dev stop`)
	out := sh(`"$new" run --import .env --rewrite=false true; . "$("$new" project env)"; echo "DB is $DB"`)
	if !strings.Contains(out, "DB is value") {
		t.Errorf("the file lacks the variable: %s", out)
	}
}

// TestStoredProject runs a project that the release imported, first without its .env, and then with another import of that file.
func TestStoredProject(t *testing.T) {
	t.Parallel()
	const key = "sk-real-1234567890"
	const dotenv = "DB=value\nOPENAI_API_KEY=" + key + "\n"
	sh := laptop(t, released(t))
	sh(`printf '` + dotenv + `' >.env; "$old" run --as dev/shop --import .env true; mv .env ~/env; "$old" dev stop`)
	defer sh(`"$new" dev stop`)
	flags, remembered := "", releasedLevel(t) > 0
	if !remembered { // 0.1.0 remembers no projects
		flags = "--as dev/shop"
	}
	out := sh(`"$new" run ` + flags + ` printenv OPENAI_API_KEY DB`)
	if !strings.HasSuffix(out, "\nvalue\n") || !strings.Contains(out, "hexr~") || strings.Contains(out, key) {
		t.Errorf("want a placeholder and the readable secret: %s", out)
	}
	if !remembered {
		return
	}
	out = sh(`mv ~/env .env; "$new" run --import .env true; cat .env`)
	if !strings.Contains(out, "2 unchanged") || !strings.HasSuffix(out, dotenv) {
		t.Errorf("another import changed the secrets or the file: %s", out)
	}
}

// TestStoredDevBackup also checks that the replaced cluster's front does not open the restored one.
func TestStoredDevBackup(t *testing.T) {
	t.Parallel()
	if releasedLevel(t) < 2 {
		t.Skip("releases before 0.3.0 have no dev backups")
	}
	sh := laptop(t, released(t))
	sh(`echo OPENAI_API_KEY=sk-real-1234567890 >.env; "$old" run --as dev/shop --import .env true`)
	defer sh(`"$new" dev stop`)
	out := sh(`
		echo pw | "$old" dev backup file
		"$old" dev stop
		front=$("$new" project env)
		echo pw | "$new" dev restore file --replace
		test ! -e "$front"
		"$new" run --import .env --rewrite=false true`)
	if !strings.Contains(out, "1 unchanged") {
		t.Errorf("the restored cluster does not know the key: %s", out)
	}
}

//go:build compat

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDevClusterAfterAnUpgrade backs up a dev cluster that the released binary runs, and follows the notice about its age.
func TestDevClusterAfterAnUpgrade(t *testing.T) {
	home := t.TempDir()
	sh := func(script string) string {
		return run(t, []string{"HOME=" + home, "HEXR_DEV_DIR=" + home + "/dev", "old=" + released(t), "new=" + current(t)}, "sh", "-ec", "exec 2>&1; cd; "+script)
	}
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

// TestLastingFrontAfterAnUpgrade follows the advice for a dev cluster that has no lasting fronts.
func TestLastingFrontAfterAnUpgrade(t *testing.T) {
	home := t.TempDir()
	out := run(t, []string{"HOME=" + home, "HEXR_DEV_DIR=" + home + "/dev", "old=" + released(t), "new=" + current(t)}, "sh", "-ec", `
		exec 2>&1; mkdir ~/shop; cd ~/shop
		hexrd() { "$new" "$@"; }
		trap 'hexrd dev stop' EXIT
		echo DB=value >.env
		"$old" run --as dev/shop --import .env true
		hexrd run --as dev/shop --import .env true
		hexrd project env 2>said || eval "$(grep 'did not open' said | cut -d'`+"`"+`' -f2)"
		. "$(hexrd project env)"; echo "DB is $DB"`)
	if !strings.Contains(out, "DB is value") {
		t.Errorf("the file lacks the variable: %s", out)
	}
}

// TestReleasedDevBackupRestores also checks that the replaced cluster's front does not open the restored one.
func TestReleasedDevBackupRestores(t *testing.T) {
	home := t.TempDir()
	out := run(t, []string{"HOME=" + home, "HEXR_DEV_DIR=" + home + "/dev", "old=" + released(t), "new=" + current(t)}, "sh", "-ec", `
		exec 2>&1; mkdir ~/shop; cd ~/shop
		"$old" dev --help | grep -qw backup || exit 0
		trap '"$new" dev stop' EXIT
		echo OPENAI_API_KEY=sk-real-1234567890 >.env
		"$old" run --as dev/shop --import .env true
		echo pw | "$old" dev backup file
		"$old" dev stop
		front=$("$new" project env)
		echo pw | "$new" dev restore file --replace
		test ! -e "$front"
		"$new" run --import .env true`)
	if out == "" {
		t.Skip("that release has no dev backups")
	}
	if !strings.Contains(out, "1 unchanged") {
		t.Errorf("the restored cluster does not know the key: %s", out)
	}
}

package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// devContainerStory imports several projects with hexrd's path in $1. It is one script, since its mounts exist only for that shell.
const devContainerStory = `unset CI; program=$1; hexrd() { "$program" "$@"; }; trap 'hexrd dev stop' EXIT
	project() { mkdir "$1"; cd "$1"; echo OPENAI_API_KEY=sk-real-1234567890 | tee .env >before; }
	import() { hexrd run --import .env "$@" -- true 2>said || { status=$?; cat said; return $status; }; }
	refused() { if import; then exit 1; fi; cmp .env before; }
	moved() { grep -q hexr~OPENAI_API_KEY .env; echo "moved $1"; }

	project ~/asked; refused; hexrd list --agent dev/asked -o json 2>&1 | grep -c OPENAI_API_KEY || true
	import --rewrite; moved "on request"
	echo GITHUB_TOKEN=ghp-real-1234567890 >>.env; import; grep -q hexr~GITHUB_TOKEN .env; echo "remembered the request"

	project ~/declined; import --rewrite=false; import; cmp .env before; hexrd run printenv OPENAI_API_KEY 2>said
	project ~/ci; (export CI=true; import); moved "in CI"
	project ~/state/beside; import; moved "beside the cluster"
	project ~/keyless; echo PORT=80 >.env; import; echo "had no key to move"
	cat before >>.env; cp .env before; refused
`

// TestImportInADevContainer checks that no key moves unasked into a dev cluster that its file would outlast.
func TestImportInADevContainer(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const refusal = "a container's rebuild deletes ~/state/hexrd-dev. [^\n]*--rewrite moves[^\n]*--rewrite=false[^\n]*Nothing was imported\n"
	const want = refusal + "0\nmoved on request\nremembered the request\nhexr~OPENAI_API_KEY\nmoved in CI\nmoved beside the cluster\n" +
		"had no key to move\n.*" + refusal
	for name, mount := range map[string]string{
		"tmpfs":   "mount -t tmpfs -o size=16g tmpfs ~/state",
		"overlay": "mount -t overlay -o userxattr,lowerdir=$HOME/lower,upperdir=$HOME/upper,workdir=$HOME/work overlay ~/state",
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			var stat unix.Statfs_t
			if unix.Statfs(home, &stat) != nil || stat.Type == unix.TMPFS_MAGIC || stat.Type == unix.OVERLAYFS_SUPER_MAGIC {
				t.Skip("needs a TMPDIR that is neither a tmpfs nor an overlay")
			}
			t.Cleanup(func() { _ = os.Chmod(filepath.Join(home, "work", "work"), 0o700) }) // an overlay leaves it unreadable
			probe := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--mount", "sh", "-ec", "cd; mkdir state lower upper work; "+mount)
			probe.Env = append(os.Environ(), "HOME="+home)
			if out, err := probe.CombinedOutput(); err != nil {
				t.Skipf("cannot mount in a user namespace: %v: %s", err, out)
			}
			if err := os.WriteFile(filepath.Join(home, "story"), []byte(mount+"\n"+devContainerStory), 0o600); err != nil {
				t.Fatal(err)
			}
			runSteps(t, home, []projectStep{{".", `unshare --map-root-user --mount sh -e story "$0"`, want}})
		})
	}
}

package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/localstate"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func checkStateIsKnown(t *testing.T, home string) {
	t.Helper()
	if files := localstate.Unknown(filepath.Join(home, "state")); len(files) > 0 {
		t.Errorf("localstate.Table does not say what the commands do with %q", files)
	}
}

func TestCommandsFollowTheStateTable(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const (
		link  = "moved from ~/shop, run `hexrd project link dev/shop`"
		proxy = `grep ^HTTPS_PROXY "$(hexrd project env)" | cut -d@ -f1` // its password
		fresh = `hexrd dev stop; "$0" dev --fresh --nodes 1 2>&1 | while read -r line; do echo "$line"; case $line in *Ctrl-C*) hexrd dev stop; esac; done; `
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `write "OPENAI_API_KEY=$key\nAUTH_SECRET=readable-one"; cp .env ~/before; rewrite --proxy=only; echo readable-two | hexrd put B_SECRET; ` + proxy, "PROXY"},
		{".", "mv shop shop2; cd shop2; hexrd run true", link},
		{"shop2", "! hexrd run --import .env true", link},
		{"shop2", "rewrite 2>said || cat said; eval \"$(grep moved said | cut -d'`' -f2)\"; rewrite", link + ".*now uses dev/shop and --proxy=only.*0 added"},
		{"copy", "hexrd project forget ~/shop; ls ~/state/hexrd-dev/fronts | wc -l; cp ~/shop2/.env .; ! rewrite", `\n *0\n.*project link AGENT`},
		{"copy", "hexrd project link dev/shop; hexrd project forget", `newest OPENAI_API_KEY of dev/shop: ~/state/hexrd-originals/shop-\w+/1.env`},

		{"shop2", "echo OPENAI_API_KEY=live$key >.env.live; hexrd run --import .env.live --rewrite true; " + proxy + " >~/passwords", "replaces OPENAI_API_KEY"},
		{"shop2", "echo pw | hexrd dev backup ~/f; echo pw | hexrd dev restore ~/f --replace; ! rewrite", "fronts are closed.*dev/shop +only.*.env.live has replaced its key"},
		{"shop2", proxy + " >>~/passwords; grep -l readable-two ~/state/hexrd-dev/fronts/*/env; " + fresh, "kept a cluster that a restore replaced.*kept the copies"},
		{"shop2", "rm -r ~/state/hexrd-dev/replaced-*; cmp ~/before ~/state/hexrd-originals/shop-*/1.env; ! grep -rl readable- ~/state/hexrd-dev", "^$"},
		{"shop2", "cp ~/before .env; rewrite --as dev/shop --proxy=only; " + proxy + " >>~/passwords; sort -u ~/passwords | wc -l", `\n *3\n$`},
	})
}

func TestTheStateTableKnowsTheSandbox(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	if err := exec.Command("bwrap", "--unshare-all", "--ro-bind", "/", "/", "--proc", "/proc", "true").Run(); err != nil {
		t.Skip("bubblewrap does not work here:", err)
	}
	const refused = "hexrd run true a.py || "
	runRewriteSteps(t, []projectStep{
		{"shop", `import A=1 --sandbox; hexrd run --as dev/other touch ~/login; echo '@hexr_agent("shop", "dev", role="admin")' >a.py`, "sandbox: can write"},
		// In 0.4.0, a sandbox with --only left no ledger. Another machine has no hexrd-sandbox.
		{"shop", "rm -r ~/state/hexrd-dev/sandbox-quarantine ~/state/hexrd-sandbox/*.json; echo pw | hexrd dev backup ~/f; echo pw | hexrd dev restore ~/f --replace", "restored"},
		{"shop", refused + "hexrd run --as dev/shop/admin true a.py; hexrd run true a.py", "--as dev/shop/admin once"},
		{"shop", "hexrd project forget; ls ~/state/hexrd-sandbox/*/login", `kept what sandboxed programs saved.*/shop-\w+-other-`},
	})
}

// TestLeaving runs the commands of docs/leaving.md.
func TestLeaving(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/leaving.md")
	blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(string(page), -1)
	if err != nil || len(blocks) != 3 {
		t.Fatalf("the page has the commands %q: %v", blocks, err)
	}
	restore, forget, remove := strings.Fields(blocks[0])[1:], blocks[1], blocks[2]
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	runSteps(t, home, []projectStep{
		{".", `. ~/setup; printf "OPENAI_API_KEY=$key\nPORT=80\n" >.env; cp .env before; hexrd run --import .env true; cat .env`, "hexr~OPENAI_API_KEY"},
	})
	onTerminal(t, home, restore, "Type yes", "yes\n")
	runSteps(t, home, []projectStep{
		{".", "cmp before .env;" + forget, "forgot dev/"},
		{".", remove + "echo left: $(ls -A)", "left:\n$"},
	})
}

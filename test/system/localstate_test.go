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

// TestLeaving runs the commands of docs/leaving.md, and pastes each key from the copy that they name.
func TestLeaving(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/leaving.md")
	blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(string(page), -1)
	if err != nil || len(blocks) != 3 {
		t.Fatalf("the page has the commands %q: %v", blocks, err)
	}
	ask, forget, remove := strings.TrimSpace(blocks[0]), blocks[1], blocks[2]
	const paste = `for name in ANTHROPIC_API_KEY OPENAI_API_KEY; do
			grep -v ^$name= .env >rest; grep ^$name= "$(sed -n "s/.*newest.* $name.*: //p" said)" | tail -n 1 | cat rest - >.env
		done; sed 's/^# set by hexrd://' .env >rest; mv rest .env; `
	const newest = `newest ANTHROPIC_API_KEY of dev/shop: \S+/1.env\n.*newest OPENAI_API_KEY of dev/shop: \S+/2.env\n.*newest GITHUB_TOKEN of dev/shop: not found`
	runRewriteSteps(t, []projectStep{
		{"shop", `write "OPENAI_API_KEY=a$key\nANTHROPIC_API_KEY=b$key\nGITHUB_TOKEN=c$key"; rewrite --proxy`, `real keys for ANTHROPIC_API_KEY, GITHUB_TOKEN, OPENAI_API_KEY\. `},
		{"shop", "echo OPENAI_API_KEY=d$key >>.env; rewrite", `real keys for OPENAI_API_KEY, but not for ANTHROPIC_API_KEY, GITHUB_TOKEN\. .*2.env`},
		{"shop", `printf 'GITHUB_TOKEN=\nOPENAI_BASE_URL=https://api.openai.com/v1\n' >>.env; rewrite 2>said; cat said; ls $saved; ! grep saved said`, "rewrote .env.*\n1.env\n2.env\n$"},
		{"shop", "echo OPENAI_API_KEY=e$key >>.env; rewrite; hexrd rollback OPENAI_API_KEY; echo f$key | hexrd put GITHUB_TOKEN", "3.env"},
		{"shop", ask + " 2>said; cat said; ! grep -e $key -e 'now move' said", newest + ".*set by hexrd"},
		{"shop", paste + ". ./.env; echo $ANTHROPIC_API_KEY $OPENAI_API_KEY $OPENAI_BASE_URL", "^b" + watchedKey + " d" + watchedKey + " https://api.openai.com/v1\n$"},
		{"slip", `write OPENAI_API_KEY=g$key; rewrite; write "OPENAI_API_KEY=h${key}hexr~OPENAI_API_KEY"; rewrite; grep -l h$key ~/state/hexrd-originals/*/*
			rm -r ~/state/hexrd-originals/slip-*`, `/2.env\n$`},
		{"shop", "hexrd dev stop;" + forget, newest + `.*\(ANTHROPIC_API_KEY, an old OPENAI_API_KEY, an old GITHUB_TOKEN\).*1.env.*\(OPENAI_API_KEY\).*2.env.*\(an old OPENAI_API_KEY\).*3.env`},
		{"shop", remove + "echo left: $(ls -A . $saved)", `left: .: hexrd-originals \S+ 1.env 2.env 3.env\n$`},
	})
}

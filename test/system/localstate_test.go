package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
		fresh = `"$0" dev --fresh --yes --nodes 1 2>&1 | while read -r line; do echo "$line"; case $line in *Ctrl-C*) hexrd dev stop; esac; done; `

		originals = "mkdir -p ~/state/hexrd-originals/shop-0; cp ~/before ~/state/hexrd-originals/shop-0/1.env; " // as 0.10.0 saved them
	)
	runRewriteSteps(t, []projectStep{
		{"shop", `write "OPENAI_API_KEY=$key\nAUTH_SECRET=readable-one"; cp .env ~/before; rewrite; echo readable-two | hexrd put B_SECRET; ` + proxy, "PROXY"},
		{".", "mv shop shop2; cd shop2; hexrd run true", link},
		{"shop2", "! hexrd run --import .env true", link},
		{"shop2", "rewrite 2>said || cat said; eval \"$(grep moved said | cut -d'`' -f2)\"; rewrite", link + ".*now uses dev/shop.*0 added"},
		{"copy", "hexrd project forget ~/shop; ls ~/state/hexrd-dev/fronts | wc -l; cp ~/shop2/.env .; ! rewrite", `\n *0\n.*project link AGENT`},
		{"copy", "hexrd project link dev/shop; hexrd project forget", "the placeholders in .env stay"},

		{"shop2", "echo live$key | hexrd put OPENAI_API_KEY; " + proxy + " >~/passwords", "version 2"},
		{"shop2", "echo pw | hexrd dev backup ~/f; echo pw | hexrd dev restore ~/f --replace", "fronts are closed.*dev/shop +only"},
		{"shop2", "mv .env ~/rewritten; cp ~/before .env; rewrite || mv ~/rewritten .env", "the file has an old key"},
		{"shop2", proxy + " >>~/passwords; grep -l readable-two ~/state/hexrd-dev/fronts/*/env; hexrd dev stop; ! hexrd dev --fresh", "only copy of the keys for ~/shop2/.env"},
		{"shop2", originals + fresh, "kept a cluster that a restore replaced.*kept the copies"},
		{"shop2", "rm -r ~/state/hexrd-dev/replaced-*; cmp ~/before ~/state/hexrd-originals/shop-*/1.env; ! grep -rl readable- ~/state/hexrd-dev", "^$"},
		{"shop2", "cp ~/before .env; rewrite --as dev/shop; " + proxy + " >>~/passwords; sort -u ~/passwords | wc -l", `\n *3\n$`},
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

// TestLeaving runs the commands of docs/leaving.md in a project whose keys have come and changed in several ways.
func TestLeaving(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/leaving.md")
	blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(string(page), -1)
	if err != nil || len(blocks) != 3 {
		t.Fatalf("the page has the commands %q: %v", blocks, err)
	}
	restore, forget, remove := blocks[0], blocks[1], blocks[2]
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	check := func(script, want string) {
		t.Helper()
		runSteps(t, home, []projectStep{{"shop", ". ~/setup; " + script, want}})
	}
	const again = " >>.env; hexrd run --import .env true; "
	check(`printf "OPENAI_API_KEY=a$key\nANTHROPIC_API_KEY=b$key\nGITHUB_TOKEN=c$key\n" >.env; hexrd run --import .env --proxy true`, "3 added")
	check(`printf "OPENAI_API_KEY=d$key\nOPENAI_BASE_URL=https://api.openai.com/v1\n"`+again+"cat .env", "1 replaced.*# set by hexrd:")
	check("echo OPENAI_API_KEY=e$key"+again+"hexrd rollback OPENAI_API_KEY; echo f$key | hexrd put GITHUB_TOKEN", "restored.*version 2")

	// The last placeholder stands for the key that the rollback has replaced.
	onTerminal(t, home, "cd shop; "+restore, "Type yes", "yes\n", "stands for another OPENAI_API_KEY", "", "--import .env --replace", "")
	check("hexrd run --import .env --replace true; hexrd dev stop", "rewrote .env")
	check("! grep -rl $key . ~/state", "^$")
	onTerminal(t, home, "cd shop; "+restore, "Type yes", "yes\n", "restored .env", "")
	check(". ./.env; echo $ANTHROPIC_API_KEY $OPENAI_API_KEY $GITHUB_TOKEN $OPENAI_BASE_URL; ! grep hexr .env",
		"^b"+watchedKey+" d"+watchedKey+" f"+watchedKey+" https://api.openai.com/v1\n$")
	check(forget, "forgot dev/shop")
	check(remove+"echo left: $(ls -A)", "left:\n$")
}

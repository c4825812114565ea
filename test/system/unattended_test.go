package system

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestDevClusterRunsUnattended follows a bot that only loads the file of `hexrd project env`, and so never starts anything.
func TestDevClusterRunsUnattended(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	const prelude = `. ~/setup; export HEXRD_FAULT_CLOCK=~/clock; dev=~/state/hexrd-dev
		await() { end=$(($(date +%s) + 180)); until "$@"; do [ $(date +%s) -lt $end ]; sleep 0.1; done; }
		bot() (set -a; . "$(cat ~/file)"; ~/call a.test | grep accepted)
		node() { hexrd dev nodes | awk '/^n1/ { print $3 }'; }
		broker() { pgrep -P $(ps -o ppid= -p $(node)) -f ' broker --listen'; }
		other() { "$1" | grep -vx -e 0 -e "$2"; }
		ahead() { echo $1 >~/clock; await hexrd list; rm ~/clock; }
		`
	steps := []projectStep{
		{"bot", `import "# hexrd: --to https://a.test --header 'X-Key: {}'\nA_KEY=$key" --proxy=only; hexrd project env >~/file; bot`, "accepted"},
		{"bot", "old=$(node); kill -KILL $old; await other node $old; await bot; cat $dev/dev.log", `accepted.*node n1 failed \(signal: killed\)`},
		{"bot", "old=$(broker); kill -KILL $old; await other broker $old; await bot", "accepted"},
		{"bot", "hexrd dev kill n1; hexrd dev start n1; grep -c 'n1 failed' $dev/dev.log", "exited.*running.*\n1\n$"},
		{"bot", "ahead 2h; await bot; hexrd status || true", "accepted.*clock was set back"},
		{"bot", "ahead 8760h; await bot; echo new | hexrd put PLAIN", "accepted.*version 1"},
		{"bot", "echo $key | hexrd dev backup ~/backup; hexrd dev stop; mv $dev ~/old; echo $key | hexrd dev restore ~/backup; hexrd project env >~/file; bot", "accepted"},
		{"bot", `hexrd dev stop; "$0" dev --nodes 2 >said 2>&1 & await grep 'It runs' said; hexrd get PLAIN; await bot`, "new.*accepted"},
	}
	for i := range steps {
		steps[i].script = prelude + steps[i].script
	}
	runSteps(t, home, steps)
	checkBrokerTokenLifetime(t, filepath.Join(home, "state", "hexrd-dev"))
}

// checkBrokerTokenLifetime checks that a token does not outlive the SVID that asked for it.
func checkBrokerTokenLifetime(t *testing.T, dir string) {
	t.Helper()
	const broker = "spiffe://hexr.cloud/hexr/broker/dev/dev"
	bot, err := dev.Dial(t.Context(), dir, "dev/bot")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bot.Close() }()
	token, err := bot.BrokerToken(t.Context(), broker)
	if err != nil {
		t.Fatal(err)
	}
	svid, err := jwtsvid.ParseInsecure(token, []string{broker})
	if err != nil {
		t.Fatal(err)
	}
	if time.Until(svid.Expiry) > time.Hour {
		t.Error("the token lasts until", svid.Expiry)
	}
}

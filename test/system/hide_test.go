package system

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const watchedKey = "acme_Zq8Lm2Xv7Rt4Kp9Wn3Yb6Hd"

// hideHome returns a home whose file ~/setup leads hexrd to stand-ins for a.test and b.test. `~/call HOST...` sends them $A_KEY.
func hideHome(t *testing.T) string {
	t.Helper()
	service, err := dev.ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); password == watchedKey {
			_, _ = fmt.Fprintln(w, "welcome", user)
			return
		}
		if r.Header.Get("X-Key") != watchedKey {
			http.Error(w, "refused by "+r.Host, http.StatusUnauthorized)
			return
		}
		_, _ = fmt.Fprintln(w, "accepted by", r.Host)
	}), "a.test", "b.test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	home := t.TempDir()
	for name, text := range map[string]string{
		"ca.pem": string(service.Certificate),
		"call":   "#!/bin/sh\n" + `for host; do curl -sS -H "X-Key: $A_KEY" -H "X-App: $B_KEY" https://$host/; done`,
		"setup": fmt.Sprintf("key=%s; unset HTTPS_PROXY https_proxy\nexport HEXRD_UPSTREAM_CA=$HOME/ca.pem HEXRD_PRIVATE=127.0.0.1/32 "+
			"HEXRD_CONNECT_TO=a.test:443=%s,b.test:443=%[2]s", watchedKey, service.Address),
	} {
		if err := testdisk.WriteExecutable(filepath.Join(home, name), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	return home
}

func TestHide(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	const hide = "hexrd hide --yes A_KEY=a.test "
	steps := []projectStep{
		{"clean", `import "HF_TOKEN=hf_$key\nLLM_KEY=` + groqKey + `\nLANGFUSE_PUBLIC_KEY=pk\nLANGFUSE_SECRET_KEY=$key" --proxy; ` +
			"hexrd audit query >rows; cat rows; ! grep conflict rows", "4 added.* put "},
		{"twin", "import A_KEY=$key", "1 added"},
		{"shop", `import "A_KEY=$key\nCOPY=x,$key"; echo y | hexrd hide ~/call a.test; hexrd get A_KEY`, "X-Key: {}  to hide it: --yes A_KEY=a.test.*" + watchedKey + "$"},
		{"shop", "hexrd hide --yes A_KEY=$key echo ran || echo $?", "^[^\n]*use NAME=HOST[^\n]*acme.com\n2\n$"},
		{"shop", "hexrd hide --yes TYPO=a.test echo ran || echo $?", "not settings\n3\n$"},
		{"shop", "hexrd hide --addr 127.0.0.1:9 --socket unix://$HOME/none echo ran || echo $?", "^[^\n]*only with the dev cluster[^\n]*\n2\n$"},
		{"shop", "hexrd hide ./missing || echo $?; hexrd hide sh -c 'exit 42' || echo $?", "\n127\n.*never seen.*\n42\n$"},
		{"shop", hide + "~/call b.test || echo $?", "A_KEY was not bound.*\n1\n$"},
		{"shop", "export MINE=$key; " + hide + "~/call a.test b.test 2>report; cat report; ! grep $key report",
			`b.test will carry a placeholder.*rotate.*still readable in: COPY, possibly \S+/dev/twin/\*, your shell's MINE`},
		{"shop", "hexrd run ~/call a.test; hexrd run printenv A_KEY", "accepted by a.test.*\nacme_[0-9a-f]{32}hexr~A_KEY\n$"},
		{"shop", "import A_KEY=$key; " + hide + "~/call a.test; hexrd list", "accepted by a.test.*A_KEY +2 "},
		{"shop", "! hexrd hide --yes A_KEY=b.test ~/call b.test", "refused by b.test.*does not cover a request to b.test.*on a terminal"},
		{"shop", `import "$(grep '# hexrd:' report)\nA_KEY=$key"; hexrd list`, "A_KEY +2 "},
		{"clone", `import "$(grep '# hexrd:' ../shop/report)\nA_KEY=$key" --proxy; hexrd run sh -c '~/call a.test; echo $A_KEY'`, "accepted by a.test\nacme_.*hexr~A_KEY"},
		{"clone", `echo $key | eval hexrd put A_KEY --broker custom "$(sed -n 's/# hexrd://p' ../shop/report)"; hexrd run ~/call a.test`, "version 2.*accepted"},
		{"shop", "echo $key | hexrd put A_KEY --broker none; hexrd get A_KEY; ! hexrd get A_KEY --version 1", watchedKey + ".*BROKERED"},

		{"pair", `import "A_KEY=$key\nA_USER_KEY=old-user"; ` + hide + `sh -c 'curl -su $A_USER_KEY:$A_KEY https://a.test' 2>report; cat report; ! grep old-user report`, `--basic \$\{A_USER_KEY\} `},
		{"pair", `import "A_KEY=$key\nA_USER_KEY=new-user"; hexrd run sh -c 'curl -su $A_USER_KEY:$A_KEY https://a.test'`, "welcome new-user"},
		{"pair", `import "$(grep '# hexrd:' report)\nA_KEY=$key\nA_USER_KEY=third-user"; hexrd run sh -c 'curl -su $A_USER_KEY:$A_KEY https://a.test'`, "welcome third-user"},
		{"pair", `import '# hexrd: --to https://a.test --basic ${HF_TOKEN}\nB=b-real-key\nHF_TOKEN=hf-real-key' || true`, "not to a key that is hidden"},
		{"pair", "import A_USER_KEY=fourth-user", "A_KEY is still sent with its old Basic user"},
		{"hook", `import "# hexrd: --to https://a.test/B1 --path {}\nHOOK=https://a.test/B1/$key"; import HOOK=https://a.test/B2/$key; hexrd run printenv HOOK`, `a.test/B2/\w{32}hexr~HOOK`},
		{"hook", "import HOOK=https://b.test/$key || import HOOK=https://b.test/$key --allow-host b.test", "add --allow-host b.test.*1 replaced"},
		{"hook", "import HOOK=https://b.test/$key/incoming-notifications || true", "hexrd put HOOK --broker none"},
		{"prefix", "import LLM_API_KEY=sk-proj-$key$key --proxy", "only its prefix says that LLM_API_KEY is for api.openai.com"},
		{"order", `import "A1_KEY=1$key\nA2_KEY=2$key\nA3_KEY=Uj5Nc1Fs8Ga4Te7Oi2Vx9Qw\nA_KEY=$key"; hexrd hide sh -c '~/call a.test; curl -sd key=$A3_KEY https://b.test'`,
			"plain HTTP.*\n  A_KEY +https://a.test[^\n]*\n  A3_KEY [^\n]*stays readable\n  A1_KEY, A2_KEY: never seen"},
		{"two", `import "A_KEY=$key\nB_KEY=Uj5Nc1Fs8Ga4Te7Oi2Vx9Qw"; ` + hide + "--yes B_KEY=a.test ~/call a.test; hexrd run sh -c '~/call a.test; echo $A_KEY $B_KEY'", "accepted.*accepted by a.test\n.*hexr~A_KEY .*hexr~B_KEY"},
		{"changed", "import A_KEY=$key; " + hide + `sh -c '~/call a.test; echo newer | "$0" put A_KEY' "$0" || hexrd get A_KEY`, "changed during the run.*newer$"},
		{"lease", "import A=1; echo $key | hexrd put A_KEY --expires 1h --label owner=ann; " + hide + "~/call a.test; hexrd list -o json | grep binding | grep ann | grep -ci expires", "\n1\n$"},
		{"logged", `import "A_KEY=$key\nC_KEY=Uj5Nc1Fs8Ga4Te7Oi2Vx9Qw"; hexrd hide sh -c 'curl -s -H "X-Key: $A_KEY" -A $C_KEY https://a.test'`, "C_KEY  the cluster does not accept"},
		{"tenant", "import A=1; echo $key | hexrd put A_KEY --tenant dev; ! " + hide + "~/call a.test", "other agents share it"},
	}
	for i := range steps {
		steps[i].script = ". ~/setup; " + steps[i].script
	}
	runSteps(t, home, steps)
}

func TestHideAsks(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	check := func(script, want string) {
		t.Helper()
		runSteps(t, home, []projectStep{{".", ". ~/setup; " + script, want}})
	}
	const ctrlC = "\x03"
	check("import A_KEY=$key", "1 added")
	hideOnTerminal(t, home, "~/call a.test", "hide? [y/N]", ctrlC)
	hideOnTerminal(t, home, "~/call a.test; read line; stty raw", "accepted", "line\ny\ny", "hide? [y/N]", "\r")
	check("hexrd get A_KEY", watchedKey)
	hideOnTerminal(t, home, "~/call a.test b.test; echo serving; read line", "serving", ctrlC,
		"--broker none", "", "a.test  X-Key: {}  hide? [y/N]", "y\n", "b.test  X-Key: {}  hide? [y/N]", "n\n")
	hideOnTerminal(t, home, "~/call b.test", "add? [y/N]", "y\n", "(hidden;", "a-mistyped-value\n", "Replace that? [y/N]", "\n")
	hideOnTerminal(t, home, "~/call b.test", "add? [y/N]", "y\n", "(hidden;", watchedKey+"\nmore\n", "several lines", "", "unchanged", "")
	check("hexrd hide ~/call a.test b.test", "accepted by a.test.*refused by b.test")
	hideOnTerminal(t, home, "~/call b.test", "add? [y/N]", "y\n", "(hidden;", watchedKey+"\n")
	check("hexrd run ~/call a.test b.test; ! hexrd get A_KEY", "accepted by a.test\naccepted by b.test")
}

func TestPutHidesAKnownKey(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := hideHome(t)
	defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	check := func(dir, script, want string) {
		t.Helper()
		runSteps(t, home, []projectStep{{dir, ". ~/setup; " + script, want}})
	}
	put := func(name string, dialog ...string) {
		onTerminal(t, home, "cd shop; hexrd put "+name, append([]string{"(hidden;", watchedKey + "\n"}, dialog...)...)
	}
	check("shop", "import OPENAI_BASE_URL=https://a.test; echo $key | hexrd put EXA_API_KEY", "hidden, bound to https://api.exa.ai")
	put("OPENAI_API_KEY", "--broker custom", "", "not hidden", "")
	put("POSTMARK_SERVER_TOKEN", "SMTP", "", "--broker none", "", "hidden, bound to https://api.postmarkapp.com", "")
	put("TAVILY_API_KEY", "version 1", "")
	check("shop", "hexrd run printenv TAVILY_API_KEY HTTPS_PROXY", "hexr~TAVILY_API_KEY\nhttp")
	put("TAVILY_API_KEY", "hidden, bound to https://api.tavily.com", "")

	// A key stays readable if the user says so, if the program may already read it, or if its placeholder could not work.
	check("shop", "echo $key | hexrd put GROQ_API_KEY --broker none; echo new$key | hexrd put GROQ_API_KEY; hexrd get GROQ_API_KEY", "\nnew"+watchedKey+"$")
	check("worker", "import A=1 --proxy=false; echo $key | hexrd put EXA_API_KEY", "run `hexrd put EXA_API_KEY --broker exa`, .*--proxy.*not hidden")
	check("worker", "echo $key | hexrd put EXA_API_KEY --broker exa", "hidden, bound to https://api.exa.ai")
}

func hideOnTerminal(t *testing.T, home, script string, dialog ...string) {
	t.Helper()
	onTerminal(t, home, "hexrd hide sh -c '"+script+"'", dialog...)
}

// onTerminal runs a script in a hideHome on a controlling terminal, until hexrd replaces its shell. The dialog alternates between
// text to wait for and text to type.
func onTerminal(t *testing.T, home, script string, dialog ...string) {
	t.Helper()
	master, slave := terminalPair(t)
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `. ~/setup; hexrd() { exec "$0" "$@"; }; `+script, binary(t))
	cmd.Dir, cmd.Env = home, append(homeEnvironment(home), "HOME="+home)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = slave, slave, slave, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = slave.Close()
	screen, closed := &testcluster.Buffer{}, make(chan struct{}, 1)
	go func() { _, _ = io.Copy(screen, master); closed <- struct{}{} }()
	defer func() { t.Log(screen) }()
	for ; len(dialog) > 0; dialog = dialog[2:] {
		testcluster.Until(t, dialog[0], func() bool {
			return strings.Contains(screen.String(), dialog[0]) && (!strings.HasPrefix(dialog[0], "(hidden") || !echoes(master))
		})
		if _, err := io.WriteString(master, dialog[1]); err != nil {
			t.Fatal(err)
		}
	}
	testcluster.Until(t, "hexrd exits", func() bool { return len(closed) > 0 })
	if _ = cmd.Wait(); strings.Contains(screen.String(), watchedKey) {
		t.Error("the terminal shows the key")
	}
}

package system

import (
	"errors"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const (
	pastedSecret = "c2VjcmV0"
	pastedPEM    = "-----BEGIN PRIVATE KEY-----\r" + pastedSecret + "\r" + pastedSecret + "\r-----END PRIVATE KEY-----"
)

// paste runs a script on a terminal, and pastes text once echo is off. The screen must match want, and must not show pastedSecret.
// No input may be left for the shell.
func paste(t *testing.T, home, script, text, want string) {
	t.Helper()
	master, slave := terminalPair(t)
	cmd := exec.CommandContext(t.Context(), "sh", "-c",
		`hexrd() { "$0" "$@"; }; `+script+`; echo "exit $?"; stty -icanon min 0 time 0; echo "left [$(cat)]"`, binary(t))
	cmd.Dir, cmd.Env = home, append(homeEnvironment(home), "HOME="+home)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = slave, slave, slave, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := errors.Join(cmd.Start(), slave.Close()); err != nil {
		t.Fatal(err)
	}
	screen := &testcluster.Buffer{}
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = io.Copy(screen, master) })
	testcluster.Until(t, "the prompt of "+script, func() bool { return !echoes(master) })
	_, err := io.WriteString(master, text)
	err = errors.Join(err, cmd.Wait())
	reading.Wait()
	if shown := screen.String(); err != nil || !regexp.MustCompile("(?s)"+want+`.*left \[]`).MatchString(shown) || strings.Contains(shown, pastedSecret) {
		t.Errorf("%s: want %q: %v:\n%.1000s", script, want, err, shown)
	}
}

// bracketed returns what a terminal in bracketed paste mode sends for text.
func bracketed(text string) string { return "\x1b[200~" + text + "\x1b[201~" }

func TestBracketedPaste(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	needLinux(t, "/dev/pts")
	home := newLaptop(t)
	runSteps(t, home, []projectStep{{"shop", "import KEY=old", "1 added"}})
	const put, get = "cd shop; hexrd put KEY", "; hexrd get KEY"
	paste(t, home, put+get, bracketed("one")+"\r", "\none\r\nexit 0")
	paste(t, home, put+get, bracketed("two\r"), "\ntwo\r\nexit 0")
	paste(t, home, "stty -echo; "+put+" --file -"+get, bracketed("three")+"\r\x04", "\nthree\r\nexit 0")
	for _, text := range []string{"", pastedPEM, strings.Repeat("x", 6000)} {
		paste(t, home, put, bracketed(text)+"\r", "nothing was changed.*exit 2")
	}
	runSteps(t, home, []projectStep{{"shop", `printf '\033[200~' | hexrd put KEY` + get, "\n\x1b\\[200~$"}}) // a pipe is no paste
}

func TestPastingAtAPrompt(t *testing.T) {
	t.Parallel()
	needLinux(t, "/dev/pts")
	home := newLaptop(t)
	runSteps(t, home, []projectStep{{"shop", "import KEY=old", "1 added"}})
	const put, refused = "cd shop; hexrd put KEY", "nothing was changed: use --file FILE.*exit 2"
	long := strings.Repeat("x", 6000) + "\r"
	for _, text := range []string{pastedPEM, strings.Repeat(pastedPEM+"\r", 100), "\r" + pastedSecret, long} {
		paste(t, home, put, text, refused)
	}
	paste(t, home, "stty -echo; "+put+" --file -", long+"\x04", refused)
	runSteps(t, home, []projectStep{{"shop", "hexrd get KEY", "\nold$"}})

	paste(t, home, put, "sk-...Ab3d\r", "masked key.*exit 0")
	paste(t, home, put, pastedSecret+" \r", "has spaces.*exit 0")
	paste(t, home, put+"; hexrd get KEY", "typo\x15nex\x7fw\r\n\x04", "\nnew\r\nexit 0") // Ctrl-U, Backspace, a blank line, Ctrl-D
	paste(t, home, put+"; hexrd get KEY | wc -c", strings.Repeat("x", 4094)+"\r", "\n4094")
}

func TestPastingAtOtherPrompts(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	home := newLaptop(t)
	runSteps(t, home, []projectStep{{"shop", "import KEY=old; hexrd request create NEW --reason test", "NEW"}})
	paste(t, home, "cd shop; hexrd rotate KEY", pastedPEM, "use --file FILE.*exit 2")
	paste(t, home, "cd shop; hexrd request approve $(hexrd request list | awk '/NEW/ { print $1 }')", pastedPEM, "use --file FILE.*exit 2")
	paste(t, home, "cd shop; hexrd connect crm --broker custom --to https://crm.test --issuer https://"+testcluster.FreeAddress(t)+" --client-id ID --client-secret-file -",
		pastedPEM, "use --client-secret-file FILE.*exit 2")
	paste(t, home, "hexrd dev backup f", pastedPEM, "several lines.*exit 2")
	paste(t, home, "hexrd dev backup f", strings.Repeat(pastedSecret+"\r", 2), "exit 0") // as a password manager types
	paste(t, home, "hexrd dev stop; hexrd dev restore f --replace", pastedPEM, "several lines.*exit 2")
}

func TestPastingSeveralShares(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n1 := newMachine(t, ca, "n1")
	n1.startCluster(ca)
	onNode := func(args ...string) (out string) {
		testcluster.Until(t, args[0], func() bool {
			var err error
			out, err = inHome(t, n1.dir, append(args, "--data-dir", "data")...)
			return err == nil
		})
		return out
	}
	shares := onNode("recovery", "create", "--replace")
	testcluster.Until(t, "the shares to open n1", func() bool { return strings.Contains(onNode("unseal", "list"), "recovery:") })
	n1.signal(syscall.SIGTERM)
	paste(t, n1.dir, "stty -echo; hexrd recovery open --shares - --data-dir data --unseal file:$PWD/new.key", bracketed(strings.Join(testcluster.Shares(shares)[:3], "\r"))+"\r\x04", "unsealed.*exit 0")
}

package system

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// newLaptop returns a home directory, whose dev cluster stops with the test.
func newLaptop(t *testing.T) string {
	home := t.TempDir()
	stop := exec.Command(binary(t), "dev", "stop")
	stop.Env = homeEnvironment(home)
	t.Cleanup(func() { _ = stop.Run() })
	return home
}

func TestDevBackupMovesToAnotherLaptop(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const variables = `import 'DB=a\nOPENAI_API_KEY=sk-real-1234567890' --proxy`
	old, file := newLaptop(t), filepath.Join(t.TempDir(), "keys.age")
	backup, restore := "hexrd dev backup "+file, "hexrd dev restore "+file
	runSteps(t, old, []projectStep{
		{".", "! " + backup, "nothing to back up"},
		{"src/shop", variables + "; ! hexrd backup create --to x", "`hexrd dev backup FILE`"},
		{"blog", "import DB=blog; ! echo | " + backup, "no passphrase"},
		{"blog", `hexrd run sh -ec 'echo open sesame | "$0" dev backup ` + file + `; "$0" get DB' "$0"`, "backed up.*\nblog$"},
		{"blog", backup + " || hexrd status", `exists.*backup +\S+ old`},
	})
	if err := errors.Join(exec.Command(binary(t), "dev", "stop", "--dir", old+"/state/hexrd-dev").Run(), os.RemoveAll(old)); err != nil {
		t.Fatal(err)
	}
	runSteps(t, newLaptop(t), []projectStep{
		{"mine", "import DB=mine; " + restore + " || hexrd get DB", "add --replace.*\nmine$"},
		{"src/shop", `printf 'open sesame\r\n' | ` + restore + " --replace", `dev/shop +yes +~/src/shop\ndev/blog +only +~/blog \(missing\)`},
		{"src/shop", "hexrd get OPENAI_API_KEY || hexrd get DB", "BROKERED.*\na$"},
		{"src/shop", variables + "; hexrd audit verify", "2 unchanged"},
		{"writing", "hexrd project link dev/blog; hexrd get DB", "\nblog$"},
		{"mine", "export HEXR_DEV_DIR=$(echo ~/state/hexrd-dev/replaced-*); hexrd get DB || true; hexrd dev stop", "\nmine$"},
	})
}

// TestRewrittenFileMovesToAnotherLaptop takes only a backup along. The project's directory has another path there, and no .env.
func TestRewrittenFileMovesToAnotherLaptop(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	old, next, stick := hideHome(t), hideHome(t), t.TempDir()
	for _, home := range []string{old, next} {
		defer func() { _, _ = inHome(t, home, "dev", "stop") }()
	}
	prelude := ". ~/setup; stick=" + stick + "; "
	runSteps(t, old, []projectStep{
		{"src/shop", prelude + `printf "# hexrd: --to https://a.test --header X-Key:{}\nA_KEY='$key' # ours\n# OPENAI_API_KEY=sk-old$key\nPORT=80\n" >.env
			cp .env $stick/original; hexrd run --import .env true; ! grep $key .env`, "rewrote .env"},
		{".", prelude + "echo pw | hexrd dev backup $stick/backup; hexrd dev stop", "backed up"},
	})
	if err := os.RemoveAll(old); err != nil {
		t.Fatal(err)
	}
	runSteps(t, next, []projectStep{
		{"work/store", prelude + "echo pw | hexrd dev restore $stick/backup; hexrd project link dev/shop", "now uses dev/shop"},
	})
	onTerminal(t, next, "cd work/store; hexrd project restore", "Type yes", "yes\n", "restored .env, which was gone", "")
	runSteps(t, next, []projectStep{
		{"work/store", prelude + "cmp .env $stick/original; ls -l .env", "^-rw-------"},
		{"work/store", prelude + "hexrd run --import .env sh -c '~/call a.test; echo $PORT'", "0 added, 0 replaced.*accepted by a.test\n80\n$"},
	})
}

func TestDevBackupMustOpen(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const n1, backup = "~/state/hexrd-dev/nodes/n1/", "; echo pw | hexrd dev backup f || test ! -e f"
	runSteps(t, newLaptop(t), []projectStep{
		{"shop", "import DB=a; mv " + n1 + "wrapper.key ." + backup + "; hexrd get DB", "no backup.*wrapper.key.*\na$"},
		{"shop", "hexrd dev stop; umask 77; head -c 32 /dev/zero >" + n1 + "wrapper.key" + backup, "no backup.*does not unseal"},
		{"shop", "mv wrapper.key " + n1 + "; mv " + n1 + "data/raft ." + backup, "the copy does not open"},
		{"shop", "mv raft " + n1 + `data; printf '\377\376p\0w\0\r\0\n\0' | hexrd dev backup f`, "backed up"},
		{"shop", "echo pw | hexrd dev restore f --replace; hexrd get DB", "\na$"},
	})
}

// TestDevRestoreBesideTheOriginal: the copy's three nodes remember the original's addresses.
func TestDevRestoreBesideTheOriginal(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	original := "hexrd dev --dir " + startCluster(t).Dir
	const bot = ` exec acme/bot "$0" `
	runSteps(t, newLaptop(t), []projectStep{
		{".", "echo a | " + original + bot + "put K; echo pw | " + original + " backup f; echo b | " + original + bot + "put K", "version 2"},
		{".", "echo pw | hexrd dev restore f; hexrd dev" + bot + "get K", "\na$"},
		{".", "echo c | hexrd dev" + bot + "put K; " + original + bot + "get K", "version 2.*\nb$"},
	})
}

// typeInto runs hexrd on a terminal, and types each key sequence once the text before it has appeared. It returns the screen.
func typeInto(t *testing.T, home, args string, dialogue ...string) string {
	t.Helper()
	master, slave := terminalPair(t)
	cmd := exec.CommandContext(t.Context(), binary(t), strings.Fields(args)...)
	cmd.Dir, cmd.Env = home, homeEnvironment(home)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := errors.Join(cmd.Start(), slave.Close()); err != nil {
		t.Fatal(err)
	}
	screen := &testcluster.Buffer{}
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = io.Copy(screen, master) })
	for step := range slices.Chunk(dialogue, 2) {
		testcluster.Until(t, step[0], func() bool { return strings.Contains(screen.String(), step[0]) })
		if _, err := io.WriteString(master, step[1]); err != nil {
			t.Fatal(err)
		}
	}
	_ = cmd.Wait()
	reading.Wait()
	return screen.String()
}

func TestDevAsksOnATerminal(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const ctrlC, ctrlD = "\x03", "\x04"
	home := newLaptop(t)
	runSteps(t, home, []projectStep{{"shop", "import DB=a; hexrd dev stop", "1 added"}})
	for _, answer := range []string{"\n", "no\n", ctrlC, ctrlD} {
		if screen := typeInto(t, home, "dev --fresh", "Type yes", answer); !strings.Contains(screen, "dev/shop in ") {
			t.Errorf("the question names no project: %s", screen)
		}
	}
	if screen := typeInto(t, home, "dev backup f", "New passphrase", "one\n", "Repeat", "two\n"); !strings.Contains(screen, "differ") {
		t.Errorf("after a typo: %s", screen)
	}
	typeInto(t, home, "dev backup f", "New passphrase", "one\n", "Repeat", "one\n")
	typeInto(t, home, "dev --fresh --nodes 1", "Type yes", "yes\n", "Press Ctrl-C", ctrlC)
	runSteps(t, home, []projectStep{{"shop", "hexrd project list", "no projects"}})
	typeInto(t, home, "dev --fresh --yes --nodes 1", "Press Ctrl-C", ctrlC)
	typeInto(t, home, "dev restore f --replace", "Passphrase", "one\n")
	runSteps(t, home, []projectStep{{"shop", "hexrd get DB", "\na$"}})
}

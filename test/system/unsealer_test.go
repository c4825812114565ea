package system

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestNoCommandChoosesAnUnsealer includes 0.10.0's variable for a key file, which hexrd ignores.
func TestNoCommandChoosesAnUnsealer(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute) // a command that does not refuse keeps running
	defer cancel()
	dir := t.TempDir()
	identity := identityFlags(testcluster.NewAuthority(t), t.TempDir(), "/hexr/node/n1")
	for _, command := range []string{
		"start", "join 127.0.0.1:1 --token-file -", "restore backup --shares -", "recovery open --shares -",
		"convert old --old-keys old.key --audit-file rows",
	} {
		cmd := exec.CommandContext(ctx, binary(t), slices.Concat(strings.Fields(command), identity, []string{"--data-dir", "data"})...)
		cmd.Dir, cmd.Stdin = dir, openInput(t, "") // the refusal comes before anybody types a share
		cmd.Env = append(os.Environ(), "HEXRD_WRAPPER_KEY="+filepath.Join(dir, "wrapper.key"))
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "choose an unsealer") || !strings.Contains(string(out), "file:/PATH") {
			t.Errorf("%s: %v: %s", command, cmd.ProcessState, out)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s created %v: %v", command, left, err)
		}
	}
}

// TestANodeRemembersItsUnsealers restarts a node without the setting: while it waits for a cluster, and as a member.
func TestANodeRemembersItsUnsealers(t *testing.T) {
	t.Parallel()
	ca := testcluster.NewAuthority(t)
	n, operator := newMachine(t, ca, "n1"), identityFlags(ca, t.TempDir(), "/hexr/operator/ann")
	n.launch(nil, "start")
	n.logs("hexrd join")
	n.signal(syscall.SIGTERM)

	n.env = []string{"HEXRD_WRAPPER_KEY=" + filepath.Join(n.dir, "ignored.key")}
	n.launch(nil, "start")
	n.call(operator, "", "init")
	n.logs("node runs")
	n.signal(syscall.SIGTERM)

	n.launch(nil, "start")
	if status := n.call(operator, "", "status"); !strings.Contains(status, "\nkey file  on n1: ") {
		t.Errorf("the status does not name the key file's node:\n%s", status)
	}
}

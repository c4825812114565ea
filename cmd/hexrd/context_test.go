package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// laptop runs shell commands in a home directory of its own, with this binary as hexrd and the cluster's ca.pem.
type laptop struct {
	t    *testing.T
	home string
	env  []string
}

func newLaptop(t *testing.T, c *testcluster.Cluster, env ...string) laptop {
	home := t.TempDir()
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, filepath.Join(home, "hexrd"))
	}
	if err != nil {
		t.Fatal(err)
	}
	testcluster.WriteBundle(t, filepath.Join(home, "ca.pem"), c.Authority)
	return laptop{t, home, append([]string{"HOME=" + home, "PATH=" + home + ":" + os.Getenv("PATH"), "ADDR=" + c.Addr()}, env...)}
}

func (l laptop) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(l.t.Context(), "sh", "-ec", line)
	cmd.Dir, cmd.Env = l.home, l.env
	return cmd
}

// want checks a command's exit code, and returns the part of its output that matches a pattern.
func (l laptop) want(line string, code int, pattern string) string {
	l.t.Helper()
	cmd := l.command(line)
	out, _ := cmd.CombinedOutput()
	found := regexp.MustCompile("(?s)" + pattern).FindStringSubmatch(string(out))
	if cmd.ProcessState.ExitCode() != code || found == nil || strings.Contains(string(out), "eyJ") {
		l.t.Errorf("%s: %v, want %d and %s without a token:\n%s", line, cmd.ProcessState, code, pattern, out)
		return ""
	}
	return found[0]
}

func (l laptop) certificate(c *testcluster.Cluster, dir, id string) {
	l.want("mkdir "+dir+"; cp ca.pem "+dir, 0, "")
	c.WriteSVID(filepath.Join(l.home, dir), id, time.Hour)
}

func TestContexts(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	l := newLaptop(t, c)
	for dir, id := range map[string]string{
		"op": "/hexr/operator/ann", "acme": "/hexr/provisioner/acme/ann", "acme2": "/hexr/provisioner/acme2/ann", "audit": "/hexr/auditor/ann", "bot": "/agent/acme/bot/main",
	} {
		l.certificate(c, dir, id)
	}
	l.want("hexrd context add prod --identity op", exit.Usage, "--addr")
	l.want("hexrd context add ../prod --addr $ADDR --identity op", exit.Usage, "name")
	l.want("hexrd context add prod --addr $ADDR --bundle op/key.pem", exit.Usage, "PEM certificates")
	l.want("hexrd status --context prod", exit.Usage, "no such context")
	l.want("hexrd context add prod --addr $ADDR --identity acme2 --identity op", 0, "")
	l.want("hexrd context add prod --identity acme --identity audit --bundle ca.pem; rm ca.pem; hexrd context list", 0,
		"- +provisioner/acme2, operator, provisioner/acme, auditor")

	l.want("hexrd members", exit.Usage, "no cluster is configured")
	l.want("cd /; HEXR_ADDR=127.0.0.1:1 SPIFFE_ENDPOINT_SOCKET=unix://$HOME/none hexrd members --context prod", 0, "as operator.*n1")
	l.env = append(l.env, "HEXR_CONTEXT=prod")
	l.want("HEXR_ADDR=$ADDR hexrd status", exit.Usage, "both")
	l.want("echo v | hexrd put k --agent acme/bot", 0, "as provisioner/acme\n")
	l.want("echo A=v >env; hexrd import env --tenant acme", 0, "as provisioner/acme\n")
	l.want("hexrd audit query", 0, "as auditor")
	l.want("hexrd whoami --context prod:provisioner/acme", 0, "/provisioner/acme/ann")
	l.want("hexrd whoami --context prod:agent", exit.Usage, "no identity of the class")

	l.want("hexrd run -- true", exit.Usage, "never gets your identities")
	l.want(`hexrd run --identity bot --env K=k -- sh -c 'echo "$K [$HEXR_CONTEXT]"; hexrd whoami'`, 0, `v \[\].*/agent/acme/bot`)

	l.want("echo {} >.local/state/hexrd-contexts/prod/context.json; hexrd status", exit.Failed, "damaged")
	l.want("hexrd context remove prod; ls op/key.pem; hexrd status", exit.Usage, "key.pem.*no such context")
	l.want("hexrd cert init td --dir certs --nodes a,b,c --operator ann --unseal tpm:; hexrd context add prod --from certs; hexrd context list", 0, "a:7443,b:7443,c:7443 +- +operator")
}

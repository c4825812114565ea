package system

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// certCluster is one node that runs in place, in the directory of `hexrd cert init`.
type certCluster struct {
	t         *testing.T
	dir, addr string
}

func startCertCluster(t *testing.T) certCluster {
	c := certCluster{t, t.TempDir(), testcluster.FreeAddress(t)}
	c.run("ann", "cert init test.example --operator ann --nodes n1="+c.addr, 0, "")
	(&machine{t: t, addr: c.addr, dir: t.TempDir(), flags: []string{"--config", filepath.Join(c.dir, "n1/hexrd.yaml")}}).launch(nil, "start")
	c.run("ann", "init --from .", 0, "")
	return c
}

// try runs hexrd with the certificate in a directory.
func (c certCluster) try(as, args string) (string, int) {
	cmd := exec.CommandContext(c.t.Context(), binary(c.t), strings.Fields(args)...)
	cmd.Dir, cmd.Env = c.dir, []string{"HEXR_ADDR=" + c.addr, "HEXR_CERT_FILE=" + as + "/cert.pem", "HEXR_KEY_FILE=" + as + "/key.pem", "HEXR_CA_FILE=" + as + "/ca.pem"}
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func (c certCluster) run(as, args string, code int, says string) string {
	c.t.Helper()
	out, got := c.try(as, args)
	if got != code || !strings.Contains(out, says) {
		c.t.Fatalf("hexrd %s: exit code %d, want %d and %q: %s", args, got, code, says, out)
	}
	return out
}

func (c certCluster) copy(from, to string, files ...string) {
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(c.dir, from, file))
		if err := errors.Join(err, os.MkdirAll(filepath.Join(c.dir, to), 0o700), testcluster.Replace(filepath.Join(c.dir, to, file), data)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// advice returns the arguments of the command with this flag that an output recommends.
func advice(out, flag string) string {
	return strings.TrimPrefix(regexp.MustCompile("hexrd [^`\n]*"+flag+"[^`\n]*").FindString(out), "hexrd ")
}

func TestLostCertificateStaysLost(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, lost := startCertCluster(t), []string{"ann", "acme-bot", "hexrd-keysync"}
	c.run("ann", "cert issue acme/bot", 0, "")
	c.run("ann", "cert manifest", 0, "")
	for _, name := range lost {
		c.copy(name, "lost/"+name, "cert.pem", "key.pem", "ca.pem")
	}

	// The only operator replaces her own.
	c.run("ann", "block /hexr/operator/ann --issued-before now", exitFailed, "--new-key")
	c.run("ann", advice(c.run("ann", "cert renew --new-key ann", 0, ""), "--issued-before"), 0, "revoked")

	// She begins with a plain block, and follows the advice.
	revoke := advice(c.run("ann", "block acme/bot", 0, ""), "--issued-before")
	c.run("ann", advice(c.run("ann", revoke, 0, ""), "--new-key"), 0, "acme-bot")
	c.run("ann", "unblock acme/bot", 0, "")
	c.run("ann", "unblock acme/bot", exitNotFound, "cannot be restored")
	c.run("lost/acme-bot", "get k", exitDenied, "revoked")
	c.run("ann", "audit query --caller acme/bot/main", 0, "revoked credential")
	c.run("ann", "block list", 0, "agent/acme/bot issued before 2")

	// The chart's key sync keeps running until its files change.
	files := filepath.Join(c.dir, "hexrd-keysync")
	sync := testcluster.Dial(t, client.Config{Addrs: []string{c.addr}, CertFile: files + "/cert.pem", KeyFile: files + "/key.pem", BundleFile: files + "/ca.pem"})
	replace := advice(c.run("ann", "block /hexr/keysync/hexrd-keysync --issued-before now", 0, "oidc remove"), "--new-key")
	testcluster.Until(t, "a refusal", func() bool { _, err := sync.WhoAmI(t.Context()); return errors.Is(err, client.ErrDenied) })
	c.run("ann", replace, 0, "")
	testcluster.Until(t, "the key sync to recover", func() bool { _, err := sync.WhoAmI(t.Context()); return err == nil })

	c.run("ann", "cert renew", 0, "")
	for _, name := range lost {
		c.run(name, "whoami", 0, "")
		c.run("lost/"+name, "whoami", exitDenied, "revoked")
		c.copy(name, "lost/"+name, "cert.pem") // certificates are public
		if out, code := c.try("lost/"+name, "whoami"); code == 0 || !strings.Contains(out, "does not match") {
			t.Errorf("the lost key of %s with the renewed certificate: %s", name, out)
		}
	}
}

func TestServicesWithCertificates(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCertCluster(t)
	c.run("ann", "cert manifest", 0, "")
	c.run("ann", "recovery create --config n1/hexrd.yaml", 0, "")
	c.run("hexrd-backup", "backup create --to first.backup", 0, "bytes")
	c.run("hexrd-operator", "backup create --to second.backup", 0, "bytes")
	c.run("hexrd-backup", "settings get", exitDenied, "class backup")
	c.run("ann", "identity add /vm/nightly --backup nightly", 0, "")
	c.run("ann", "identity test /vm/nightly", 0, "backup nightly")
	c.run("ann", "identity remove /vm/nightly", 0, "")

	archive := t.TempDir() + "/"
	c.run("hexrd-auditor", "audit archive --to "+archive, 0, "")
	c.run("ann", "audit query --caller /hexr/backup/hexrd-backup --archive "+archive+" --log-key "+c.run("ann", "audit key", 0, ""), 0, "backup.create")
}

func TestReplaceCA(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	c := startCertCluster(t)
	await := func(as string, admitted bool) {
		t.Helper()
		testcluster.Until(t, "the node to reload its files", func() bool { _, code := c.try(as, "whoami --timeout 2s"); return (code == 0) == admitted })
	}
	steps := c.run("ann", "cert init --from . --dir new", 0, "")
	c.copy("new", "n1", "ca.pem")
	c.copy("new", "ann", "ca.pem")
	await("new/ann", true)
	c.copy("new/n1", "n1", "cert.pem", "key.pem")
	c.run("ann", advice(steps, "--drop-old-ca")+" --dir new", 0, "")
	await("new/ann", true)
	c.run("ann", "whoami", 0, "")
	c.copy("new", "n1", "ca.pem")
	await("ann", false)
	c.run("new/ann", "settings get", 0, "")
}

//go:build linux

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

func writeBelow(t *testing.T, root, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(root+name), 0o700))
	must(t, os.WriteFile(root+name, []byte(text), 0o600))
}

// refusal returns the groups of a pattern in the plan's error.
func refusal(t *testing.T, c Config, pattern string) []string {
	t.Helper()
	_, err := Plan(c)
	if err == nil || !regexp.MustCompile(pattern).MatchString(err.Error()) {
		t.Fatalf("%v: want %s, got %v", c.Command, pattern, err)
	}
	return regexp.MustCompile(pattern).FindStringSubmatch(err.Error())[1:]
}

func TestServiceMustBeAbleToWrite(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	with := func(command string) Config {
		return Config{Dir: ca + "/sync", Command: strings.Fields(command), root: root}
	}
	for _, command := range []string{
		"backup run --to /backups/", "backup run --to=file:///var/lib/hexrd-backup2/", "backup run --to .", "backup run --to /tmp/", "audit archive --to /home/ann/",
		"audit ship --to tcp://siem:1 --state state", "audit ship --to file:/var/log/audit.json --state /var/lib/hexrd-ship/s", "broker --listen /run/b.sock",
	} {
		wantPlan(t, with(command+" "+refusal(t, with(command), "use `(.+)`")[0]), "systemctl restart")
	}
	nfs := with("backup run --to /mnt/100%/")
	dropIn := refusal(t, nfs, `lines (\S+) and (\S+) in (\S+)`)
	writeBelow(t, root, dropIn[2], dropIn[0]+"\n"+dropIn[1])
	wantPlan(t, nfs, "check that hexrd-backup can write to /mnt/100%\n")
}

func TestDirectoryOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as another user")
	}
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o755))
	if err := canWrite("nobody", dir).Do(t.Context()); err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Error(err)
	}
	must(t, canWrite("root", dir).Do(t.Context()))
	must(t, os.Remove(dir)) // it is empty again
}

func TestRenewalThatMissesTheUnit(t *testing.T) {
	t.Parallel()
	const dropIn, warning = unitDir + "/hexrd@keysync.service.d/10-command.conf", `warning: the unit uses the certificate "/old dir/cert.pem"`
	command := func(flags ...string) string {
		return "ExecStart=\nExecStart=" + commandLine(append([]string{"oidc", "sync"}, flags...))
	}
	for _, c := range []struct{ dir, file, text, want string }{
		{"sync", dropIn, command("--cert", "/old dir/cert.pem"), warning},
		{"sync", dropIn, command("--cert=cert.pem"), "systemctl is-active"},
		{"sync", "/etc/hexrd-keysync/env", "HEXR_CERT_FILE='/old dir/cert.pem'", warning},
		{"node1", "/etc/hexrd/hexrd.yaml", "cert: /old dir/cert.pem", warning},
	} {
		ca, root := machine(t)
		must(t, os.CopyFS(root+"/etc/hexrd-keysync", os.DirFS(ca+"/sync")))
		writeBelow(t, root, dropIn, command())
		writeBelow(t, root, c.file, c.text)
		steps, err := Plan(Config{Dir: filepath.Join(ca, c.dir), root: root})
		must(t, err)
		if last := steps[len(steps)-1].What; !strings.HasPrefix(last, c.want) {
			t.Errorf("with %s, the last step is %s", c.text, last)
		}
	}
}

func TestBrokerOfASecondTenant(t *testing.T) {
	t.Parallel()
	dir, root := machine(t)
	ca, err := certdir.Open(dir, filepath.Join(dir, certdir.CAKeyFile))
	must(t, err)
	for _, tenant := range []string{"acme", "beta", "No_Name"} {
		r, err := certdir.NewRequest(ca.TrustDomain, "/hexr/broker/"+tenant+"/b", time.Hour)
		must(t, err)
		_, err = ca.Issue(r)
		must(t, err)
	}
	must(t, os.CopyFS(root+"/etc/hexrd-broker", os.DirFS(dir+"/acme-b")))
	for tenant, name := range map[string]string{"beta": "broker-beta", "No_Name": "broker-2"} {
		c := Config{Dir: dir + "/" + tenant + "-b", Command: []string{"broker"}, root: root}
		c.Name = refusal(t, c, "add `--name (.+)`$")[0]
		wantPlan(t, c, "HEXR_BROKER=/run/hexrd-"+name+"/broker.sock")
	}
}

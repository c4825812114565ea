//go:build linux

package install

import (
	"fmt"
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

// warned returns the groups of a pattern in the first warning that has it, or nil. The plan must succeed.
func warned(t *testing.T, c Config, pattern string) []string {
	t.Helper()
	steps, err := Plan(c)
	must(t, err)
	for _, step := range steps {
		if groups := regexp.MustCompile("^warning: .*" + pattern).FindStringSubmatch(step.What); groups != nil {
			return groups[1:]
		}
	}
	return nil
}

// A script may install a service first, and let it write afterwards.
func TestServiceThatCannotWriteGetsAWarning(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	with := func(command string) Config {
		return Config{Dir: ca + "/sync", Command: strings.Fields(command), root: root}
	}
	for _, command := range []string{
		"backup run --to /backups/", "backup run --to=file:///var/lib/hexrd-backup2/", "backup run --to .", "backup run --to /tmp/", "audit archive --to /home/ann/",
		"audit ship --to tcp://siem:1 --state state", "audit ship --to file:/var/log/audit.json --state /var/lib/hexrd-ship/s", "broker --listen /run/b.sock",
	} {
		wantPlan(t, with(command), "systemctl restart")
		if advice := warned(t, with(command), "use `(.+)`"); advice == nil || warned(t, with(command+" "+advice[0]), "(.)") != nil {
			t.Errorf("%s: the advice %q does not help", command, advice)
		}
	}
	nfs := with("backup run --to /mnt/100%/")
	dropIn := warned(t, nfs, `lines (\S+) and (\S+) in (\S+)`)
	writeBelow(t, root, dropIn[2], dropIn[0]+"\n"+dropIn[1])
	if got := warned(t, nfs, "(the service can't.*)"); got != nil {
		t.Error(got)
	}
}

func TestDirectoryOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as another user")
	}
	t.Parallel()
	ca, root := machine(t)
	must(t, os.Mkdir(root+"/backups", 0o700))
	writeBelow(t, root, unitDir+"/hexrd@backup.service.d/write.conf", "ReadWritePaths=/backups")
	c := Config{Dir: ca + "/sync", Command: strings.Fields("backup run --to /backups/"), root: root}
	wantPlan(t, c, "warning: the user hexrd-backup can't write to /backups (permission denied)")
	must(t, canWrite("root", root+"/backups"))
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
		{"node1", "/etc/hexrd/hexrd.yaml", "cert: /old dir/cert.pem\nunseal: [file:/k]", warning},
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

		c.Command = []string{"broker", "--listen-tls", ":7444"} // which a further --listen would contradict
		steps, err := Plan(c)
		must(t, err)
		if plan := fmt.Sprint(steps); strings.Contains(plan, "broker.sock") || !strings.Contains(plan, "10-command.conf") {
			t.Errorf("a broker on the network: %s", plan)
		}
	}
}

func TestNamedBrokerKeepsADefaultSocketThatWorks(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	writeBelow(t, root, unitDir+"/hexrd@apps.service.d/own.conf", "[Service]\nReadWritePaths=/run/hexrd-broker")
	steps, err := Plan(Config{Dir: ca + "/sync", Name: "apps", Command: []string{"broker"}, root: root})
	must(t, err)
	for _, step := range steps {
		if strings.Contains(step.What, "HEXR_BROKER") {
			t.Error(step.What)
		}
	}
}

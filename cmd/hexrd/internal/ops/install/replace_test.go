//go:build linux

package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

// wantPlan looks for a text in the plan's error, or else in its steps.
func wantPlan(t *testing.T, c Config, want string) {
	t.Helper()
	steps, err := Plan(c)
	var got string
	for _, step := range steps {
		got += step.What + "\n"
	}
	if err != nil {
		got = err.Error()
	}
	if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("want %q, got %s", want, got)
	}
}

func copyFiles(t *testing.T, from, to string, names ...string) {
	t.Helper()
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(from, name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(to, name), data, 0o600))
	}
}

func renewNode(t *testing.T, dir string, r certdir.Renewal) {
	t.Helper()
	ca, err := certdir.Open(dir, filepath.Join(dir, certdir.CAKeyFile))
	must(t, err)
	for start := time.Now(); ; { // issue times have whole milliseconds
		certs, err := ca.Renew([]string{"node1"}, r)
		must(t, err)
		if certs[0].IssuedAt.After(start) {
			return
		}
	}
}

func TestAnotherKeyNeedsReplace(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	unrelated, _ := machine(t)
	stale := t.TempDir()
	must(t, os.CopyFS(stale, os.DirFS(ca+"/node1")))
	renewNode(t, ca, certdir.Renewal{NewKey: true})
	const keeps = "cp -a /etc/hexrd/ca.pem /etc/hexrd/cert.pem "
	wantPlan(t, Config{Dir: ca + "/node1", root: root}, keeps+"/etc/hexrd/key.pem /etc/hexrd.replaced/")
	copyFiles(t, ca+"/node1", root+nodeDir, "cert.pem", "key.pem")
	for dir, refusal := range map[string]string{unrelated + "/node1": "another CA", stale: "is older"} {
		wantPlan(t, Config{Dir: dir, root: root}, refusal)
		wantPlan(t, Config{Dir: dir, root: root, Replace: true}, keeps)
	}
}

func TestChangeOfCA(t *testing.T) {
	t.Parallel()
	old, root := machine(t)
	next := t.TempDir()
	plan, err := certdir.Replacement(old, next, time.Hour)
	must(t, err)
	_, err = certdir.Create(next, filepath.Join(next, certdir.CAKeyFile), plan)
	must(t, err)
	install := func(ca, want string) {
		t.Helper()
		wantPlan(t, Config{Dir: ca + "/node1", root: root}, want)
	}
	install(next, "another CA") // before the first step
	copyFiles(t, next, old+"/node1", "ca.pem")
	install(old, "write /etc/hexrd/ca.pem")
	copyFiles(t, next, root+nodeDir, "ca.pem")
	install(next, "write /etc/hexrd/key.pem")
	copyFiles(t, next+"/node1", root+nodeDir, "cert.pem", "key.pem")
	renewNode(t, old, certdir.Renewal{})
	install(old, "another CA") // it is newer, but goes back
	renewNode(t, next, certdir.Renewal{DropOldCAs: true})
	install(next, "write /etc/hexrd/ca.pem")
}

func TestAnExpiredCertificateIsRenewed(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	renewNode(t, ca, certdir.Renewal{TTL: -time.Minute})
	copyFiles(t, ca+"/node1", root+nodeDir, "cert.pem")
	renewNode(t, ca, certdir.Renewal{TTL: time.Hour})
	wantPlan(t, Config{Dir: ca + "/node1", root: root}, "write /etc/hexrd/cert.pem")
}

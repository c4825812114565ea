//go:build linux

package install

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// machine returns a CA's directory, and the root of a machine that has the program and node1.
func machine(t *testing.T) (ca, root string) {
	t.Helper()
	ca, root = t.TempDir(), t.TempDir()
	td := spiffeid.RequireTrustDomainFromString("prod.example")
	requests, err := certdir.FirstNodes(td, []string{"node1", "node2"}, nil, time.Hour)
	must(t, err)
	must(t, certdir.SetUnsealers(requests, certdir.Unsealers{"tpm:"}))
	for id, ttl := range map[string]time.Duration{"/hexr/keysync/sync": time.Hour, "/hexr/keysync/keyless": time.Hour, "/hexr/keysync/old": -time.Minute, "acme/bot": time.Hour} {
		r, err := certdir.NewRequest(td, id, ttl)
		must(t, err)
		requests = append(requests, r)
	}
	_, err = certdir.Create(ca, filepath.Join(ca, certdir.CAKeyFile), certdir.Plan{TrustDomain: td, Requests: requests})
	must(t, err)
	must(t, os.Remove(ca+"/keyless/key.pem"))
	must(t, os.CopyFS(root+nodeDir, os.DirFS(ca+"/node1")))
	must(t, os.MkdirAll(root+program, 0o700))
	return ca, root
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	sync := []string{"oidc", "sync"}
	for want, c := range map[string]Config{
		"one node or service": {Dir: "."},
		"belongs to":          {Dir: "node2"},
		"no command":          {Dir: "node1", Command: sync},
		"hexrd run":           {Dir: "acme-bot"},
		"command after --":    {Dir: "sync"},
		"with its flags":      {Dir: "sync", Name: "x", Command: []string{"status"}},
		"--name takes":        {Dir: "sync", Name: "../x", Command: sync},
		"HOST:PORT":           {Dir: "sync", Addrs: []string{"node1"}, Command: sync},
		"--new-key":           {Dir: "keyless", Command: sync},
		"expired":             {Dir: "old", Command: sync},
	} {
		c.Dir, c.root = filepath.Join(ca, c.Dir), root
		if _, err := Plan(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestRenewalKeepsWhatANodeHas(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	must(t, os.Remove(ca+"/node1/key.pem"))
	for _, name := range []string{"wrapper.key", configFile, tokenFile} {
		must(t, os.WriteFile(ca+"/node1/"+name, []byte("other"), 0o600))
	}
	steps, err := Plan(Config{Dir: ca + "/node1", root: root})
	must(t, err)
	var changes []string
	for _, step := range steps {
		if strings.HasPrefix(step.What, "write "+nodeDir) || strings.Contains(step.What, "restart") {
			changes = append(changes, step.What)
		}
	}
	if len(changes) != 1 || changes[0] != "write /etc/hexrd/join-token" {
		t.Error(changes)
	}
}

func TestArgumentsStayText(t *testing.T) {
	t.Parallel()
	got := commandLine([]string{"a b", `%i$HOME"\`, ";", "\nUser=root"})
	if want := `:/usr/local/bin/hexrd "a b" "%%i$HOME\"\\" ";" "\nUser=root"`; got != want {
		t.Error(got)
	}
}

func TestPasswordsStayOutOfUnitFiles(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	for command, want := range map[string]string{
		"broker --upstream-proxy http://ann:hunter2@proxy:3128": "proxy.env",
		"broker --upstream-proxy http://ann:hunter2/x@proxy":    "proxy.env",
		"broker --upstream-proxy=ann:hunter2@proxy:3128":        "proxy.env",
		"backup run --to s3://b?endpoint=https://a:hunter2@s3":  "has a password",
		"broker --upstream-proxy http://proxy:3128":             "10-command.conf",
		"backup run --to s3://bucket/ann@acme.com/":             "10-command.conf",
	} {
		wantPlan(t, Config{Dir: ca + "/sync", Command: strings.Fields(command), root: root}, want)
	}
}

func TestInstalledEnvIsCheckedToo(t *testing.T) {
	t.Parallel()
	ca, root := machine(t)
	installed := root + "/etc/hexrd-broker"
	must(t, os.CopyFS(installed, os.DirFS(ca+"/sync")))
	const rewrites = "write /etc/hexrd-broker/env"
	for env, want := range map[string]string{"export A=hunter2": rewrites, "\ufeffA=hunter2": rewrites, "A: hunter2": "line 1"} {
		must(t, os.WriteFile(installed+"/env", []byte(env), 0o600))
		for _, dir := range []string{installed, ca + "/sync"} {
			wantPlan(t, Config{Dir: dir, Command: []string{"broker"}, root: root}, want)
		}
	}
}

func TestCopiesOnlyWhatTheOwnerCanRead(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can read more than a directory's owner")
	}
	t.Parallel()
	ca, root := machine(t)
	dir, private := root+"/etc/hexrd-broker", t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(ca+"/sync")))
	for _, name := range []string{".", "ca.pem", "cert.pem", "key.pem"} {
		must(t, os.Chown(filepath.Join(dir, name), 54321, 54321))
	}
	must(t, errors.Join(os.Chmod(private, 0o700), os.WriteFile(private+"/open", nil, 0o644), os.WriteFile(private+"/closed", nil, 0o640)))
	for _, c := range []struct {
		link     func(string, string) error
		to, want string
	}{
		{os.Symlink, private + "/open", "owner can't read"},
		{os.Link, private + "/closed", "owner can't read"},
		{os.Symlink, "/dev/zero", "not a regular file"},
		{os.Symlink, "/etc/passwd", "write /etc/hexrd-copy/extra"},
	} {
		must(t, c.link(c.to, dir+"/extra"))
		wantPlan(t, Config{Dir: dir, Name: "copy", Command: []string{"broker"}, root: root}, c.want)
		wantPlan(t, Config{Dir: dir, Command: []string{"broker"}, root: root}, "systemctl restart") // in place, nothing is copied
		must(t, os.Remove(dir+"/extra"))
	}
}

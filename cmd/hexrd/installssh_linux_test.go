package main

import (
	"crypto/tls"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testpace"
)

// localSSH runs its command here, with hosts/HOST as the home directory. `make test-machines` uses OpenSSH.
const localSSH = `#!/bin/sh
shift $(($# - 2))
cd "hosts/$1" || exit 255
printf 'a login script without a newline'
HOME=$PWD exec sh -c "$2"
`

// agentHosts enters a CA's directory with the agents one and two, and the hosts a and b.
func agentHosts(t *testing.T) (hexrd func(code int, args string) string) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := errors.Join(os.WriteFile("ssh", []byte(localSSH), 0o700), os.MkdirAll("hosts/a", 0o700), os.Mkdir("hosts/b", 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"init a.example --operator ann", "issue acme/one --name one", "issue acme/two --name two"} {
		runCert(t, ".", args, 0)
	}
	return func(code int, args string) string {
		t.Helper()
		return runInProcess(t, code, strings.Fields(args)...)
	}
}

// keyOnHost returns the key of a directory's certificate, which only the host may have.
func keyOnHost(t *testing.T, dir, host string) string {
	t.Helper()
	here, there := certFiles(t, dir), certFiles(t, filepath.Join("hosts", host, dir))
	if _, err := tls.X509KeyPair([]byte(here["cert.pem"]), []byte(there["key.pem"])); err != nil || here["cert.pem"] != there["cert.pem"] || here["key.pem"] != "" {
		t.Fatalf("%s is not installed on %s, or has kept a key: %v", dir, host, err)
	}
	return there["key.pem"]
}

func TestAKeyIsReplacedEvenIfItsHostWasDown(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	issued := certFiles(t, "one")["key.pem"]
	hexrd(0, "install one --ssh a")
	hexrd(0, "install two/ --ssh b")
	lost := keyOnHost(t, "one", "a")
	if err := os.Rename("hosts/a", "hosts/down"); err != nil {
		t.Fatal(err)
	}
	if out := hexrd(1, "cert renew --new-key one two"); !strings.Contains(out, "one on a: ssh could not reach") || !strings.Contains(out, "hexrd block") {
		t.Error(out)
	}
	kept := keyOnHost(t, "two", "b")
	hexrd(0, "cert renew --no-ssh")
	if err := os.Rename("hosts/down", "hosts/a"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename("hosts/b", "hosts/renamed"); err != nil {
		t.Fatal(err)
	}
	hexrd(0, "install two --ssh renamed --ca-key offline")
	hexrd(0, "cert renew")
	if lost == issued || keyOnHost(t, "one", "a") == lost || keyOnHost(t, "two", "renamed") != kept {
		t.Error("a host has the wrong key")
	}
}

func TestSSHRefusalsChangeNothing(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	hexrd(0, "install one --ssh a")
	if err := errors.Join(os.Mkdir("hosts/a/two", 0o700), os.WriteFile("hosts/a/two/key.pem", []byte("a web server's"), 0o600)); err != nil {
		t.Fatal(err)
	}
	hexrd(0, "cert init a.example --dir other")
	hexrd(0, "cert issue acme/other --name one --dir other")
	hosts, two := certFiles(t, "hosts"), certFiles(t, "two")
	for args, want := range map[string]string{
		"one --ssh b":                 "--replace",
		"other/one --ssh a --replace": "rename your directory",
		"two --ssh a":                 "move it away",
		"two --ssh b --ca-key gone":   "set --ca-key",
		"two --ssh b -- broker":       "takes no",
		"two --ssh -v":                "[USER@]HOST",
		"two --ssh ssh://u:hunter2@b": "[USER@]HOST",
		"two --binary ssh":            "need --ssh",
		"ann --ssh b":                 "its own identity",
		"--ssh b":                     "nothing is recorded",
		"--ssh a -- broker":           "need a DIR",
	} {
		if out := hexrd(2, "install "+args); !strings.Contains(out, want) || strings.Contains(out, "hunter2") {
			t.Errorf("%s: %s", args, out)
		}
	}
	if out := hexrd(0, "install two --ssh b --dry-run"); !strings.Contains(out, "b/two/key.pem") {
		t.Error(out)
	}
	if !maps.Equal(hosts, certFiles(t, "hosts")) || !maps.Equal(two, certFiles(t, "two")) {
		t.Error("files changed")
	}
	hexrd(0, "install one --ssh b --replace")
	keyOnHost(t, "one", "b")
}

func TestAHostThatSharesTheDirectoryKeepsItsKey(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	if err := os.Symlink("..", "hosts/self"); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"install one --ssh self", "cert renew"} {
		hexrd(0, args)
		if _, err := tls.LoadX509KeyPair("one/cert.pem", "one/key.pem"); err != nil {
			t.Fatalf("%s: %v", args, err)
		}
	}
}

func TestAHostThatLosesItsRenewalsIsNamed(t *testing.T) {
	testpace.Costly(t)
	hexrd := agentHosts(t)
	hexrd(0, "install one --ssh a")
	if err := os.CopyFS("hosts/b", os.DirFS("hosts/a")); err != nil {
		t.Fatal(err)
	}
	if out := hexrd(0, "install one --ssh b"); !strings.Contains(out, "renewals no longer go to a.") {
		t.Error(out)
	}
}

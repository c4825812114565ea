package main

import (
	"crypto/tls"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestNoRenewalSignsAReplacedKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, args := range []string{"init a.example", "issue acme/bot", "issue acme/bot2", "issue acme/bot --name copy"} {
		runCert(t, dir, args, 0)
	}
	before := certFiles(t, dir)
	if err := os.WriteFile(filepath.Join(dir, "copy/cert.pem"), []byte(before["acme-bot/cert.pem"]), 0o600); err != nil {
		t.Fatal(err)
	}
	runCert(t, dir, "renew --new-key acme-bot acme/nobody", 1)
	for _, name := range []string{"acme-bot/", "acme/bot", "spiffe://a.example/agent/acme/bot/main"} {
		if out := runCert(t, dir, "renew --new-key "+name, 0); strings.Count(out, "hexrd block") != 1 {
			t.Error(out)
		}
		runCert(t, dir, "renew", 0)
		after := certFiles(t, dir)
		for name, keepsKey := range map[string]bool{"acme-bot": false, "copy": false, "acme-bot2": true} {
			key := after[name+"/key.pem"]
			if _, err := tls.X509KeyPair([]byte(after[name+"/cert.pem"]), []byte(key)); err != nil || (key == before[name+"/key.pem"]) != keepsKey {
				t.Errorf("%s has the wrong key: %v", name, err)
			}
		}
		before = after
	}
}

func TestCertInitFrom(t *testing.T) {
	t.Parallel()
	old, dir, third := t.TempDir(), t.TempDir(), t.TempDir()
	runCert(t, old, "init a.example --nodes n1=127.0.0.1:7001 --host lb.example --operator ann --ttl 90d", 0)
	runCert(t, old, "manifest", 0)
	if err := errors.Join(os.Remove(filepath.Join(old, "ca.key")), os.Remove(filepath.Join(old, "ann/key.pem"))); err != nil {
		t.Fatal(err)
	}
	before := certFiles(t, old)
	runCert(t, old, "init --from "+old, 2)
	for _, refused := range []string{"list", "init", "init --from " + third, "init b.example --from " + old, "init --operator ben --from " + old} {
		runCert(t, dir, refused, 2)
	}

	runCert(t, dir, "init --from "+old, 0)
	runCert(t, dir, "manifest", 0)
	after := certFiles(t, dir)
	if !maps.Equal(before, certFiles(t, old)) || !strings.Contains(runCert(t, old, "list", 0), "/hexr/operator/ann") {
		t.Error("the old directory changed")
	}
	for name, was := range before {
		if now := after[name]; now == "" || (now == was) != strings.HasSuffix(name, "join-token") {
			t.Errorf("%s is wrong", name)
		}
	}
	pair, err := tls.X509KeyPair([]byte(after["n1/cert.pem"]), []byte(after["n1/key.pem"]))
	if c := pair.Leaf; err != nil || c.VerifyHostname("127.0.0.1") != nil || c.VerifyHostname("lb.example") != nil || time.Until(c.NotAfter).Round(time.Hour) != 90*24*time.Hour {
		t.Errorf("n1 lost its names or its lifetime: %v", err)
	}
	if config := after["n1/hexrd.yaml"]; !strings.Contains(config, dir+"/n1/key.pem") || !strings.Contains(config, old+"/n1/data") {
		t.Error(config)
	}

	runCert(t, third, "init --from "+dir, 0)
	if bundle := certFiles(t, third)["ca.pem"]; strings.Count(bundle, "BEGIN") != 2 || strings.Contains(bundle, before["ca.pem"]) {
		t.Error("a second replacement must trust only the last two CAs")
	}
}

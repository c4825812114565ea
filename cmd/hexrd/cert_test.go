package main

import (
	"crypto/tls"
	"encoding/base64"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/health"
)

// runCert runs `hexrd cert` in a directory, and returns all its output.
func runCert(t *testing.T, dir, args string, wantCode int) string {
	t.Helper()
	var out strings.Builder
	if code := execute(t.Context(), append(strings.Fields("cert "+args), "--dir", dir), nil, &out, &out); code != wantCode {
		t.Fatalf("cert %s: exit code %d: %s", args, code, &out)
	}
	return out.String()
}

func certFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files, root := map[string]string{}, os.DirFS(dir)
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s is not private: %v", path, err)
		}
		data, err := fs.ReadFile(root, path)
		files[path] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestCertRefusalsWriteNothing(t *testing.T) {
	t.Parallel()
	empty, used, other := t.TempDir(), t.TempDir(), t.TempDir()
	runCert(t, used, "init a.example --nodes n1 --operator ann --unseal tpm:", 0)
	runCert(t, other, "init a.example --operator eve", 0)
	if err := os.Rename(filepath.Join(other, "eve"), filepath.Join(used, "eve")); err != nil {
		t.Fatal(err)
	}
	runCert(t, used, "manifest", 0)
	for _, c := range []struct {
		dir, args, want string
		code            int
	}{
		{empty, "init A!", "trust domain", 2},
		{empty, "init a.example --nodes n1,10.0.0.2", "needs an ID", 2},
		{empty, "init a.example --nodes n.east,n.west", "same ID or address", 2},
		{empty, "init a.example --nodes a=host,b=host", "same ID or address", 2},
		{empty, "init a.example --nodes n1=0.0.0.0", "others can dial", 2},
		{empty, "init a.example --nodes https://n1", "others can dial", 2},
		{empty, "init a.example --nodes ann --operator ann --unseal tpm:", "distinct names", 2},
		{empty, "init a.example --nodes n1", "Set --unseal to one of", 2},
		{empty, "init a.example --nodes n1=127.0.0.1,n2", "Set --unseal to one of", 2},
		{empty, "init a.example --nodes n1 --unseal file:key", "absolute path", 2},
		{empty, "init a.example --unseal tpm:", "needs --nodes", 2},
		{empty, "init --unseal tpm: --from " + used, "unseal", 2},
		{empty, "issue acme/bot", "--dir", 2},
		{used, "init a.example", "already exists", 2},
		{used, "issue /hexr/operator/ann", "cert renew", 2},
		{used, "issue /hexr/operater/ben", "lists the forms", 2},
		{used, "issue acme/bot --host n1", "only a node", 2},
		{used, "issue acme/bot --name ../bot", "slash", 2},
		{used, "issue acme/bot --ca-key " + filepath.Join(other, "ca.key"), "is not the key", 2},
		{used, "renew", "another CA", 1},
		{used, "renew ann nobody", "no such file", 1},
		{used, "manifest --namespace staging", "another namespace", 1},
	} {
		before := certFiles(t, c.dir)
		if out := runCert(t, c.dir, c.args, c.code); !strings.Contains(out, c.want) {
			t.Errorf("%s: %s", c.args, out)
		}
		if !maps.Equal(before, certFiles(t, c.dir)) {
			t.Errorf("%s changed files", c.args)
		}
	}
}

func TestCertFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runCert(t, dir, "init a.example --nodes Node1.example.com,n2=[fd00::2]:8443 --host lb.example.com --ttl 90d --unseal tpm:", 0)
	before := certFiles(t, dir)
	for _, want := range []string{":8443\n", "Node1.example.com:7443", "token_file: /etc/hexrd/join-token"} {
		if config := before["n2/hexrd.yaml"]; !strings.Contains(config, want) {
			t.Errorf("no %q in %s", want, config)
		}
	}

	runCert(t, dir, "renew", 0)
	after := certFiles(t, dir)
	for node, host := range map[string]string{"node1": "node1.example.com", "n2": "fd00::2"} {
		pair, err := tls.X509KeyPair([]byte(after[node+"/cert.pem"]), []byte(before[node+"/key.pem"]))
		if err != nil || after[node+"/cert.pem"] == before[node+"/cert.pem"] {
			t.Fatalf("%s has no new certificate for its key: %v", node, err)
		}
		if c := pair.Leaf; c.VerifyHostname(host) != nil || c.VerifyHostname("lb.example.com") != nil || time.Until(c.NotAfter).Round(time.Hour) != 90*24*time.Hour {
			t.Errorf("%s: %v %v until %v", node, c.DNSNames, c.IPAddresses, c.NotAfter)
		}
	}

	manifest := runCert(t, dir, "manifest --nodes 5", 0)
	if strings.Contains(manifest, base64.StdEncoding.EncodeToString([]byte(before["ca.key"]))) || strings.Contains(manifest, "PRIVATE") {
		t.Error("the manifest contains the CA's key")
	}
	if runCert(t, dir, "manifest", 0) != manifest {
		t.Error("a second manifest differs")
	}
}

func TestStatusNamesExpiringCertificates(t *testing.T) {
	t.Parallel()
	const id = "spiffe://a.example/hexr/operator/ann"
	m := &hexrv1.MembersResponse{ExpiringCertificates: []*hexrv1.ExpiringCertificate{{SpiffeId: id, ExpiresAt: timestamppb.New(time.Now().Add(time.Hour))}}}
	if out := describe(&hexrv1.StatusResponse{Node: "n1"}, m, health.Details{}); !strings.Contains(out, "WARNING   the certificate of "+id+" expires") {
		t.Error(out)
	}
}

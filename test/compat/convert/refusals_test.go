//go:build compat

package convert_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func wantRefusal(t *testing.T, want string, args ...string) string {
	t.Helper()
	out, err := execute(t, program(t, "HEXRD_BIN"), args...)
	if err == nil || !strings.Contains(out, want) {
		t.Errorf("hexrd %q: %v, want an error with %q:\n%s", args, err, want, out)
	}
	return out
}

// testRecognised relies on TestConvert to check that no file changes.
func testRecognised(t *testing.T, old *oldCluster) {
	for _, command := range [][]string{{"start"}, {"recover", "--yes"}, {"recover", "--data-dir", old.n2.dir}, {"restore", old.checkpoint}} {
		out := wantRefusal(t, "format of hexrd 8f0e94c", slices.Concat(command, old.n1.newFlags())...)
		if !strings.Contains(out, "docs/convert.md") || strings.Contains(out, " away") {
			t.Errorf("%s: %s", command, out)
		}
	}
}

func testRefusals(t *testing.T, old *oldCluster) {
	m1, n1, n2 := old.target(t), old.n1.dir, old.n2.dir
	other := newNode(t, old.n1.ca, oldTempDir(t), "n1")
	other.startOld(t, "start", "--bootstrap")
	other.awaitVoters(t, 1)
	wantRefusal(t, "its node is running", m1.convertArgs(other.key, other.dir)...)
	kill(other.process)
	foreign := testcluster.NewAuthorityOf(t, spiffeid.RequireTrustDomainFromString("example.org")).Socket("/hexr/node/m1", time.Hour)
	for want, args := range map[string][]string{
		"different clusters":           m1.convertArgs(old.keys()+","+other.key, n2, other.dir),
		"none of --old-keys opens":     m1.convertArgs(old.n1.key, n1, n2),
		"1 of 3 voters":                m1.convertArgs(old.keys(), n2, n2),
		"not a data directory":         m1.convertArgs(old.keys(), n1, n2, t.TempDir()),
		"--data-dir must be outside":   m1.convertArgs(old.keys(), n1, n2, "--data-dir", n2+"/new"),
		"--audit-file must be outside": m1.convertArgs(old.keys(), n1, n2, "--audit-file", m1.dir+"/audit"),
		"holds something else":         m1.convertArgs(old.keys(), n1, n2, "--audit-file", old.checkpoint),
		"is not empty":                 m1.convertArgs(old.keys(), n1, n2, "--data-dir", filepath.Dir(other.dir)),
		"trust domain":                 m1.convertArgs(old.keys(), n1, n2, "--socket", foreign),
		"write the audit file":         m1.convertArgs(old.keys(), n1, n2, "--audit-file", filepath.Join(t.TempDir(), "missing", "audit")),
	} {
		wantRefusal(t, want, args...)
		if left := must(os.ReadDir(m1.dir)); len(left) > 0 {
			t.Errorf("%s: the target holds %v", want, left)
		}
	}
}

// testKilled kills a conversion when it has read all secrets, but not the end of the stream.
func testKilled(t *testing.T, old *oldCluster) {
	m1, tools := old.target(t), t.TempDir()
	exporter := strings.TrimSpace(succeed(t, "sh", "-c", "command -v hexrd-export"))
	stalling := fmt.Sprintf("#!/bin/sh\n'%s' \"$@\" && touch '%s/exported' && exec cat\n", exporter, tools)
	if err := os.WriteFile(filepath.Join(tools, "hexrd-export"), []byte(stalling), 0o700); err != nil {
		t.Fatal(err)
	}
	succeed(t, "cp", program(t, "HEXRD_BIN"), filepath.Join(tools, "hexrd"))
	args := m1.convertArgs(old.keys(), old.n2.dir, old.n3.dir)
	m1.start(t, filepath.Join(tools, "hexrd"), args)
	testcluster.Until(t, "the export", func() bool {
		_, err := os.Stat(filepath.Join(tools, "exported"))
		return err == nil
	})
	kill(m1.process)
	searchFiles(t, filepath.Dir(m1.dir), marker)

	m1.startNew(t)
	if s := m1.status(t); s.GetRole() != "waiting" {
		t.Fatalf("a node started from half a conversion: %v", s)
	}
	kill(m1.process)
	succeed(t, program(t, "HEXRD_BIN"), args...)
	m1.startNew(t)
	compare(t, old.state, dump(t, m1))
}

// testDevDirectory follows the recipe in docs/convert.md.
func testDevDirectory(t *testing.T, _ *oldCluster) {
	root := oldTempDir(t)
	first, hexrd, oldDir, newDir := program(t, "HEXRD_FIRST"), program(t, "HEXRD_BIN"), root+"/old", root+"/new"
	run := func(program, dir string) *dev.Process {
		p := must(dev.StartProcess(dev.Command{Program: program, Args: []string{"dev", "--dir", dir, "--nodes", "1"}, LogFile: dir + ".log"}))
		t.Cleanup(p.Stop)
		testcluster.Until(t, "a dev cluster", func() bool {
			_, err := execute(t, program, "dev", "--dir", dir, "nodes")
			return err == nil
		})
		return p
	}
	p := run(first, oldDir)
	succeed(t, first, "dev", "--dir", oldDir, "exec", "acme/bot", "--", "sh", "-c", "printf dev-value | "+first+" put key")
	p.Stop()

	before := testcluster.Fingerprint(t, oldDir)
	wantRefusal(t, "format of hexrd 8f0e94c", "dev", "--dir", oldDir)
	wantRefusal(t, "format of hexrd 8f0e94c", "dev", "--dir", oldDir, "exec", "acme/bot", "--", "true")

	run(hexrd, newDir)
	env := strings.Fields(succeed(t, hexrd, "dev", "--dir", newDir, "env", "/hexr/node/n1"))
	socket, addr := strings.TrimPrefix(env[0], "SPIFFE_ENDPOINT_SOCKET="), strings.TrimPrefix(env[1], "HEXR_ADDR=")
	succeed(t, hexrd, "dev", "--dir", newDir, "kill", "n1")
	if err := os.RemoveAll(newDir + "/nodes/n1/data"); err != nil {
		t.Fatal(err)
	}
	succeed(t, hexrd, "convert", oldDir+"/nodes/n1/data", "--socket", socket, "--bind", addr,
		"--old-keys", oldDir+"/nodes/n1/wrapper.key", "--audit-file", root+"/audit.jsonl",
		"--data-dir", newDir+"/nodes/n1/data", "--unseal", "file:"+newDir+"/nodes/n1/wrapper.key")
	succeed(t, hexrd, "dev", "--dir", newDir, "start", "n1")
	if out := succeed(t, hexrd, "dev", "--dir", newDir, "exec", "acme/bot", "--", hexrd, "get", "key"); !strings.Contains(out, "dev-value") {
		t.Errorf("got %q", out)
	}
	if !maps.Equal(before, testcluster.Fingerprint(t, oldDir)) {
		t.Error("the old dev directory changed")
	}
}

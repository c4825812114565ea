//go:build compat

package compat

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestStoredDataDirectory kills a released node, so that today's binary reads its snapshot and store, and replays its log.
func TestStoredDataDirectory(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	c.fill("acme")
	before := c.read("acme")
	nodes[0].awaitSnapshot(nil)
	nodes[0].kill()

	nodes[0].start(current(t))
	c.wantUpgraded("acme", before)
}

func TestStoredDevDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "dev")
	c, supervisor := startDev(t, released(t), dir)
	c.fill("acme")
	before := c.read("acme")
	supervisor.Stop()

	c, _ = startDev(t, current(t), dir)
	c.wantUpgraded("acme", before)
}

// wantUpgraded checks that today's nodes have migrated what fill stored, that all of it is there, and that it can still change.
func (c cluster) wantUpgraded(tenant string, before contents) {
	c.t.Helper()
	c.awaitMigration(releasedLevel(c.t))
	c.compare(tenant, before)
	c.resume(tenant)
	c.rollBackReleasedVersions(tenant)
}

func startDev(t *testing.T, program, dir string) (cluster, process) {
	t.Helper()
	supervisor := startProcess(t, nil, program, "dev", "--dir", dir, "--trust-domain", testcluster.Domain.Name())
	supervisor.await("the dev cluster", func() bool {
		_, err := try(t, nil, program, "dev", "--dir", dir, "nodes")
		return err == nil
	})
	env := func(id, name string) string {
		_, rest, _ := strings.Cut(run(t, nil, program, "dev", "--dir", dir, "env", id), name+"=")
		value, _, _ := strings.Cut(rest, "\n")
		return value
	}
	socket := cached(func(id string) string { return env(id, client.SocketEnv) })
	control, err := dev.Find(t.Context(), dir)
	check(t, err)
	nodes, err := control.Nodes(t.Context())
	check(t, err)
	return cluster{t, client.SplitAddrs(env(operator, client.AddrEnv)), socket, nodes[0].Admin}, supervisor
}

func TestStoredBackup(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	c.fill("acme")
	shares := writeFile(t, c.run(released(t), operator, "recovery", "create", "--admin-socket", nodes[0].adminSocket()))
	before := c.read("acme")
	backup := filepath.Join(t.TempDir(), "backup")
	c.run(released(t), operator, "backup", "create", "--to", backup)
	nodes[0].Stop()

	sameReport(t, released(t), "backup", "verify", backup, "--shares", shares)
	restored := newNode(t, nodes[0].ca, "r1")
	c = restored.beginEpoch("restore", backup, "--shares", shares)
	c.wantOpened("acme", before)
}

func TestStoredSurvivor(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	c.fill("acme")
	before := c.read("acme")
	nodes[0].kill()

	nodes[0].beginEpoch("recover", "--yes").wantOpened("acme", before)
}

// TestStoredRecovery starts a node that the released hexrd has recovered. Its epoch stays open.
func TestStoredRecovery(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	c.fill("acme")
	before := c.read("acme")
	nodes[0].Stop()
	run(t, nodes[0].env, released(t), append([]string{"recover", "--yes"}, nodes[0].flags()...)...)

	nodes[0].start(current(t))
	c.wantUpgraded("acme", before)
	if out := c.run(current(t), operator, "open"); !strings.Contains(out, "already open") {
		t.Error(out)
	}
}

// beginEpoch runs today's `restore` or `recover` on released data, and starts the node.
func (n *node) beginEpoch(command ...string) cluster {
	n.t.Helper()
	out := run(n.t, n.env, "sh", slices.Concat([]string{"-c", `"$0" "$@" 2>&1`, current(n.t)}, command, n.flags())...)
	if want := fmt.Sprintf("raises the feature level from %d to %d", releasedLevel(n.t), fsm.ClosedLevel); !strings.Contains(out, want) {
		n.t.Errorf("%s does not say that it %s: %s", command[0], want, out)
	}
	n.start(current(n.t))
	return clusterOf(n)
}

// wantOpened is wantUpgraded for a cluster that is closed, and opens it.
func (c cluster) wantOpened(tenant string, before contents) {
	c.t.Helper()
	c.awaitLevel(fsm.ClosedLevel)
	testcluster.Open(c.t, c.client(operator))
	testcluster.Until(c.t, "the scopes to be indexed", func() bool {
		listed, _ := c.try(current(c.t), provisioner(tenant), "list", "--all-scopes")
		return strings.Contains(listed, "spiffe://")
	})
	c.compare(tenant, before)
	c.resume(tenant)
	c.rollBackReleasedVersions(tenant)
}

// TestStoredAuditArchive verifies, queries and continues an archive with rows in clear, and one with rows sealed for a reader.
func TestStoredAuditArchive(t *testing.T) {
	t.Parallel()
	c, nodes := startCluster(t, released(t), 1)
	c.fill("acme")
	c.read("acme")                              // enough rows for a full tile
	reader, err := age.GenerateX25519Identity() //nolint:staticcheck // released archives have such readers
	check(t, err)
	key := strings.TrimSpace(c.run(released(t), auditor, "audit", "key"))
	checkpoint := writeFile(t, c.run(released(t), auditor, "audit", "checkpoint"))
	plain, sealed := t.TempDir(), t.TempDir()
	archives := []struct{ write, read []string }{
		{[]string{"--to", plain}, []string{"--archive", plain, "--log-key", key}},
		{[]string{"--to", sealed, "--reader", reader.Recipient().String()}, []string{"--archive", sealed, "--log-key", key, "--identity", writeFile(t, reader.String())}},
	}
	archiveWith := func(program, earlier string) {
		for _, a := range archives {
			size := decode[struct{ Rows int }](t, c.run(program, auditor, append([]string{"audit", "archive", "-o", "json"}, a.write...)...)).Rows
			sameReport(t, earlier, append([]string{"audit", "verify", "--checkpoint", checkpoint}, a.read...)...)
			archived := sameReport(t, earlier, append([]string{"audit", "query"}, a.read...)...)
			live := slices.Collect(strings.Lines(c.run(earlier, auditor, "audit", "query", "-o", "json")))
			if len(archived) != size || len(live) < size || !slices.Equal(archived, live[:size]) {
				t.Fatalf("the archive has %d rows, want the first %d of the cluster's %d", len(archived), size, len(live))
			}
			t.Logf("compared %d audit rows", size)
		}
	}
	archiveWith(released(t), released(t))

	nodes[0].restart(current(t))
	c.awaitMigration(releasedLevel(t))
	c.resume("acme")
	archiveWith(current(t), lastRelease(t))
	for _, a := range archives {
		if run(t, nil, current(t), append([]string{"audit", "query", "-o", "json", "--path", "canary/block", "--operation", "get"}, a.read...)...) == "" {
			t.Error("the archive lacks what happened after the upgrade")
		}
	}
}

// sameReport runs a command that needs no cluster with an earlier binary and with today's. Today's must print every JSON field
// that the earlier one prints. It returns the earlier one's lines.
func sameReport(t *testing.T, earlier string, args ...string) []string {
	t.Helper()
	lines := func(program string) []string {
		return slices.Collect(strings.Lines(run(t, nil, program, append(args, "-o", "json")...)))
	}
	before, now := lines(earlier), lines(current(t))
	if len(before) == 0 || len(now) != len(before) {
		t.Fatalf("%v printed %d lines, and now prints %d", args, len(before), len(now))
	}
	for i := range before {
		got := decode[map[string]any](t, now[i])
		for name, want := range decode[map[string]any](t, before[i]) {
			if !reflect.DeepEqual(got[name], want) {
				t.Fatalf("%v: %s was %v, and is now %v", args, name, want, got[name])
			}
		}
	}
	return before
}

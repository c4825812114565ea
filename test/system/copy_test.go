package system

import (
	"path/filepath"
	"slices"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestCopyOutlivesItsSource renames an agent, destroys the original, rotates the value key and restores a backup.
func TestCopyOutlivesItsSource(t *testing.T) {
	t.Parallel()
	const provisioner, value = "/hexr/provisioner/acme/pat", "the database's password"
	d, ctx := newDrill(t, startSingleNode(t)), t.Context()
	if _, err := d.Client("acme/old").Put(ctx, "db", []byte(value), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	command := []string{"copy", "db", "--agent", "acme/old", "--to-agent", "acme/new"}
	for _, id := range []string{"acme/old", provisioner, "/hexr/auditor/ben", "/hexr/broker/acme/b"} {
		d.says(id, 4, "WRONG_CLASS", command...)
	}
	d.says(operator, 0, "copied from version 1 of db", command...)
	d.says(operator, 5, "DESTINATION_EXISTS", command...)
	d.run(provisioner, 0, "destroy", "db", "--all", "--agent", "acme/old")

	var rows []string
	for r, err := range d.Client("/hexr/auditor/acme/tom").AuditQuery(ctx, &hexrv1.QueryRequest{Path: "db"}) {
		if err != nil {
			t.Fatal(err)
		}
		rows = append(rows, r.GetOperation()+" "+r.GetOutcome()+" "+r.GetDetail())
	}
	for _, want := range []string{
		"put denied wrong class",
		"describe granted for a copy to db in spiffe://hexr.cloud/agent/acme/new/*",
		"put granted copy of version 1 of db in spiffe://hexr.cloud/agent/acme/old/*",
		"put conflict copy of db in spiffe://hexr.cloud/agent/acme/old/*",
	} {
		if !slices.Contains(rows, want) {
			t.Errorf("the tenant's auditor sees no %q in %q", want, rows)
		}
	}

	op := d.Client(operator)
	keys, err := op.RotateKeys(ctx, "value")
	if err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the new key to wrap the copy", func() bool { return keysOf(t, op)[keys[0].GetId()].GetVersions() == 1 })

	shares := testcluster.Shares(d.run(operator, 0, "recovery", "create", "--admin-socket", d.Nodes(ctx)[0].Admin).output())
	file, addr := filepath.Join(d.dir, "backup"), testcluster.FreeAddress(t)
	node := []string{"--data-dir", filepath.Join(d.dir, "r1"), "--unseal", "file:" + filepath.Join(d.dir, "r1.key"), "--bind", addr}
	d.run(operator, 0, "backup", "create", "--to", file)
	d.run("/hexr/node/r1", 0, append([]string{"restore", file, "--shares", d.file("shares", shares)}, node...)...)
	w, err := d.Serve(ctx, "/hexr/node/r1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	cmd, log := withSocket(t, ctx, w, append([]string{"start"}, node...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer stopNode(t, cmd, log)
	testcluster.Open(t, d.Client(operator, addr))
	for _, reader := range []*client.Client{d.Client("acme/new"), d.Client("acme/new", addr)} {
		if s, err := reader.Get(ctx, "db"); err != nil || s.Text() != value {
			t.Errorf("the copy does not open: %v", err)
		}
	}
}

package system

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestKilledWitnessing kills `hexrd audit witness` several times, once after a witness has signed but before its answer
// arrives. Each new process must carry on. Then a third party checks a proof and an archive with the witness's key.
func TestKilledWitnessing(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const ben, ann = "/hexr/auditor/ben", "/hexr/operator/ann"
	d := newDrill(t, startCluster(t))
	key := strings.TrimSpace(d.run(ben, 0, "audit", "key").output())
	w, other := testcluster.NewWitness(t, "w1", key), testcluster.NewWitness(t, "w1", key)
	policy := w.Line + "quorum w1\n"
	d.says("/hexr/witness/w", exitPrecondition, "hexrd settings set audit_witnesses", "audit", "witness")
	d.says(ann, exitFailed, "audit_witnesses: ", "settings", "set", "audit_witnesses", "quorum w1")
	d.says(ann, 0, "quorum w1", "settings", "set", "audit_witnesses", policy)

	socket, err := d.Serve(t.Context(), "/hexr/witness/w")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	auditor := d.Client(ben)
	kept := func() uint64 {
		t.Helper()
		resp, err := auditor.AuditCheckpoint(t.Context(), &hexrv1.CheckpointRequest{})
		if err != nil {
			t.Fatal(err)
		}
		c, _ := audit.ReadCheckpoint([]byte(resp.GetWitnessed())) // none at first
		return c.Size
	}
	for _, fault := range []testcluster.WitnessFault{testcluster.WitnessWorks, testcluster.WitnessUnheard, testcluster.WitnessWorks} {
		w.Set(fault)
		seen, before := w.Seen().Size, kept()
		cmd, _ := withSocket(t, t.Context(), socket, "audit", "witness", "--every", "0d1s", "--addr", strings.Join(d.Addresses(), ","))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, "the witness to sign", func() bool { return w.Seen().Size > seen })
		if fault == testcluster.WitnessWorks {
			testcluster.Until(t, "the nodes to have its signature", func() bool { return kept() > before })
		}
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}

	seen := d.file("seen", []string{d.run(ben, 0, "audit", "checkpoint", "--witnessed").output()})
	d.says(ben, 0, "matches the log", "audit", "verify", "--checkpoint", seen)
	proof := d.file("proof", []string{d.run(ben, 0, "audit", "prove", "1").output()})
	signed, strange := d.file("witnesses", []string{policy}), d.file("strange", []string{other.Line + "quorum w1\n"})
	archive := filepath.Join(d.dir, "archive")
	if err := os.Mkdir(archive, 0o700); err != nil {
		t.Fatal(err)
	}
	d.run(ben, 0, "audit", "archive", "--to", archive)
	d.says(ben, 0, "no witness has signed this row yet", "audit", "prove", fmt.Sprint(kept()))
	newer := d.file("newer", []string{d.run(ben, 0, "audit", "checkpoint").output()})
	d.says(ben, exitFailed, "the archive is behind", "audit", "verify", "--archive", archive, "--log-key", key, "--checkpoint", newer)
	for want, args := range map[string][]string{
		"witnesses have signed the archive only": {"verify", "--witnessed-after", "1ms", "--witnesses", signed},
		"have not signed this row":               {"prove", fmt.Sprint(kept()), "--witnesses", signed},
	} {
		d.says(ben, exitFailed, want, append(append([]string{"audit"}, args...), "--archive", archive, "--log-key", key)...)
	}
	query := []string{"audit", "query", "--archive", archive, "--log-key", key}
	if out := d.run(ben, 0, append(query, "--witnesses", signed)...).output(); !strings.Contains(out, fmt.Sprintf("\n%d ", kept()-1)) || strings.Contains(out, fmt.Sprintf("\n%d ", kept())) {
		t.Errorf("witnesses signed %d rows, and a query shows:\n%s", kept(), out)
	}
	d.run(ben, exitUsage, append(query, "--witnesses", "")...)
	d.run(ben, exitUsage, "audit", "verify", "--checkpoint", "")
	withoutURLs := "\ufeff" + strings.NewReplacer(" http", " # http", "\n", "\r\n").Replace(policy) // as Notepad saves it
	d.says(ben, 0, "witnesses have cosigned", "audit", "verify-proof", proof, "--log-key", key, "--witnesses", d.file("offline", []string{withoutURLs}))
	d.end() // from here on there is no cluster
	for _, args := range [][]string{{"verify-proof", proof, "--log-key", key}, {"verify", "--archive", archive, "--log-key", key}} {
		out, err := exec.CommandContext(t.Context(), binary(t), append([]string{"audit"}, append(args, "--witnesses", signed)...)...).CombinedOutput()
		if err != nil {
			t.Errorf("%v: %v: %s", args, err, out)
		}
		out, err = exec.CommandContext(t.Context(), binary(t), append([]string{"audit"}, append(args, "--witnesses", strange)...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "too few of the witnesses") {
			t.Errorf("%v with another witness: %v: %s", args, err, out)
		}
	}
}

package system

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestKilledShipperMissesNothing kills the shipper again and again while agents work. In the end its file has every row.
func TestKilledShipperMissesNothing(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	d := newDrill(t, startCluster(t))
	w, err := d.Serve(t.Context(), "/hexr/auditor/ben")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	name := filepath.Join(d.dir, "audit.json")
	start := func() *exec.Cmd {
		t.Helper()
		cmd, _ := withSocket(t, t.Context(), w, "audit", "ship", "--to", "file:"+name, "--state", filepath.Join(d.dir, "state"),
			"--addr", strings.Join(d.Addresses(), ","))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd
	}
	shipped := func() map[uint64]bool {
		t.Helper()
		text, _ := os.ReadFile(name) // there is none at first
		rows := map[uint64]bool{}
		for line := range strings.Lines(string(text)) {
			var row struct{ Index uint64 }
			if !strings.HasSuffix(line, "\n") {
				break // it is being written
			}
			if err := json.Unmarshal([]byte(line), &row); err != nil {
				t.Fatalf("a line is torn: %v: %s", err, line)
			}
			rows[row.Index] = true
		}
		return rows
	}
	for i := range count(t, 4) {
		agent := d.Client(fmt.Sprintf("acme/bot-%d", i)) // a new agent each time, so that its thousand reads stay within its burst
		cmd, before := start(), len(shipped())
		for range 10 {
			if _, err := agent.BatchGet(t.Context(), make100("missing"), ""); err != nil {
				t.Fatal(err)
			}
		}
		testcluster.Until(t, "the shipper to send something", func() bool { return len(shipped()) > before })
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	// The last shipper must have something to send: that shows that it runs, and handles SIGINT.
	before := len(shipped())
	if _, err := d.Client("acme/last").BatchGet(t.Context(), []string{"missing"}, ""); err != nil {
		t.Fatal(err)
	}
	st, err := d.Client("/hexr/auditor/ben").Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cmd := start()
	testcluster.Until(t, "all rows to be in the file", func() bool { return uint64(len(shipped())) >= max(st.GetAuditSize(), uint64(before)+1) })
	_ = cmd.Process.Signal(os.Interrupt)
	if err := cmd.Wait(); err != nil {
		t.Errorf("SIGINT does not end the shipper well: %v", err)
	}
	rows := shipped()
	for i := range uint64(len(rows)) {
		if !rows[i] {
			t.Fatalf("row %d of %d is missing", i, len(rows))
		}
	}
}

package server_test

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestFailedCallIsLogged: a caller that hears INTERNAL is sent to the node's log, so the cause must be there.
func TestFailedCallIsLogged(t *testing.T) {
	t.Parallel()
	c, log := testcluster.Start(t, 1), &testcluster.Buffer{}
	c.Stop("n1")
	c.Config("n1").Logger = slog.New(slog.NewTextHandler(log, nil))
	c.StartNode("n1")
	if err := os.RemoveAll(filepath.Join(c.Config("n1").DataDir, "snapshots")); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "a backup to fail in the node", func() bool {
		backup, err := c.Operator.Backup(t.Context())
		if err == nil {
			_, err = io.Copy(io.Discard, backup)
			_ = backup.Close()
		}
		return err != nil && strings.Contains(err.Error(), "INTERNAL")
	})
	if !strings.Contains(log.String(), "no such file or directory") {
		t.Errorf("the log says:\n%s", log)
	}
}

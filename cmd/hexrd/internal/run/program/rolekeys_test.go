package program

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/devproject"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/workload"
)

func TestALateRoleIsReported(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	c, dir := testcluster.Start(t, 1), t.TempDir()
	issue := func(path string) workload.Issued {
		issued, err := c.Issue(spiffeid.RequireFromString("spiffe://hexr.cloud"+path), time.Hour, false)
		if err != nil {
			t.Fatal(err)
		}
		return issued
	}
	synced := make(chan struct{})
	early, complete := issue("/agent/acme/crew/main"), issue("/agent/acme/crew/main")
	early.Others, early.Stale = []workload.Issued{issue("/agent/acme/crew/researcher")}, synced
	complete.Others = []workload.Issued{early.Others[0], issue("/ns/acme/sa/crew"), issue("/agent/acme/crew/writer")}
	spire, err := workload.Serve(t.Context(), filepath.Join(dir, "s"), func(context.Context) (workload.Issued, error) {
		select {
		case <-synced:
			return complete, nil
		default:
			return early, nil
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = spire.Close() }()

	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	access, err := Open(t.Context(), Config{Caller: caller.FromFlags(client.Config{Addrs: c.Addresses(), Socket: spire.Address()}), Log: log})
	if err != nil {
		t.Fatal(err)
	}
	defer access.Close()
	if _, err := access.OpenFront(t.Context(), FrontOptions{FrontFlags: FrontFlags{Broker: filepath.Join(dir, "broker")}, Proxy: devproject.ProxyOnly}); err != nil {
		t.Fatal(err)
	}

	close(synced)
	var said []byte
	testcluster.Until(t, "the warning", func() bool {
		said, _ = os.ReadFile(log.Name())
		return strings.Contains(string(said), "/agent/acme/crew/writer got its SVID after")
	})
	if strings.Count(string(said), "got its SVID after") != 1 {
		t.Errorf("only the writer is a late role, but the run says: %s", said)
	}
}

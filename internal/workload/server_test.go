package workload_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/workload"
)

// TestWorkloadAPIRenews: an SVID is replaced before it ends, or at once if it ended while a laptop slept: its timers stood still.
// So is one from the future, after the clock was set back.
func TestWorkloadAPIRenews(t *testing.T) {
	for name, c := range map[string]struct{ life, clockJump time.Duration }{
		"in time": {2 * time.Second, 0}, "after sleep": {time.Hour, time.Hour}, "set back": {time.Hour, -2 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testRenewal(t, c.life, c.clockJump)
		})
	}
}

func testRenewal(t *testing.T, life, clockJump time.Duration) {
	t.Helper()
	id := spiffeid.RequireFromString("spiffe://hexr.cloud/agent/a/b/c")
	ca, err := dev.OpenCA(t.TempDir(), id.TrustDomain())
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "hx")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	api, err := workload.Serve(t.Context(), filepath.Join(dir, "s"), func(context.Context) (workload.Issued, error) {
		return ca.Issue(id, life, false)
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = api.Close() }()
	if info, err := os.Stat(filepath.Join(dir, "s")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket's mode is %v: %v", info.Mode(), err)
	}
	src, err := workloadapi.NewX509Source(t.Context(), workloadapi.WithClientOptions(workloadapi.WithAddr(api.Address())))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = src.Close() }()
	first, err := src.GetX509SVID()
	if err != nil || first.ID != id {
		t.Fatal(first, err)
	}
	if clockJump != 0 {
		invalid, err := ca.Issue(id, life, false)
		if err != nil {
			t.Fatal(err)
		}
		leaf := invalid.SVID.Certificates[0]
		leaf.NotBefore, leaf.NotAfter = leaf.NotBefore.Add(-clockJump), leaf.NotAfter.Add(-clockJump)
		api.SetCurrent(invalid)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for second := first; second.Certificates[0].Equal(first.Certificates[0]); {
		if err := src.WaitUntilUpdated(ctx); err != nil {
			t.Fatal("it was not renewed", err)
		}
		if second, err = src.GetX509SVID(); err != nil {
			t.Fatal(err)
		}
	}
}

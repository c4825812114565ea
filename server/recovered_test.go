package server_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestWatchAfterRecovery: a client has seen a change that the cluster was recovered without. Its cursor names a place that
// the log has passed again, with other changes. It hears that it has to read the secrets anew.
func TestWatchAfterRecovery(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 1)
	agent := c.Client("/agent/acme/bot/main")
	put := func(path string) {
		t.Helper()
		if _, err := agent.Put(t.Context(), path, []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	errSeen := errors.New("seen")
	first := func(o client.WatchOptions) (e *hexrv1.WatchEvent) {
		t.Helper()
		if err := agent.Watch(t.Context(), o, func(first *hexrv1.WatchEvent) error {
			e = first
			return errSeen
		}); !errors.Is(err, errSeen) {
			t.Fatal(err)
		}
		return e
	}
	put("k")
	var seen *hexrv1.WatchEvent
	c.RecoverWithout("n1", func() {
		put("k")
		seen = first(client.WatchOptions{})
	})
	for i := 0; first(client.WatchOptions{}).GetIndex() <= seen.GetIndex(); i++ {
		put(fmt.Sprintf("k%d", i))
	}
	e := first(client.WatchOptions{After: seen.GetCursor()})
	if e.GetType() != hexrv1.WatchEvent_RESYNC {
		t.Errorf("the watch goes on with %v", e.GetType())
	}
	if e := first(client.WatchOptions{After: e.GetCursor()}); e.GetType() != hexrv1.WatchEvent_BOOKMARK {
		t.Errorf("from there it goes on with %v", e.GetType())
	}
}

// TestRemovedNodeIsNotRecovered: the directory of a node that was removed is all that is left. Its log would refuse it, and
// `hexrd recover` says so before.
func TestRemovedNodeIsNotRecovered(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 2)
	if err := c.Operator.RemoveMember(t.Context(), "n2"); err != nil {
		t.Fatal(err)
	}
	if err := c.Server("n2").Wait(t.Context()); err == nil {
		t.Fatal("n2 goes on")
	}
	c.Stop("n2")
	c.Stop("n1")
	r, err := server.OpenRecovery(t.Context(), *c.Config("n2"))
	if err == nil {
		err = errors.Join(errors.New("it is recovered"), r.Close())
	}
	if !strings.Contains(err.Error(), "this node was removed") {
		t.Error(err)
	}
}

// TestNoRecoveryBesideARunningNode: halfway through a change of the CA, the nodes don't trust each other. They are not lost,
// and a recovery would make two clusters of them.
func TestNoRecoveryBesideARunningNode(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 2)
	c.Stop("n2")
	cfg := *c.Config("n2")
	cfg.Identity = testcluster.NewAuthority(t).Files(t.TempDir(), "/hexr/node/n2", time.Hour)
	r, err := server.OpenRecovery(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	if err := r.AskLost(t.Context()); err == nil || !strings.Contains(err.Error(), "n1 is running") {
		t.Errorf("while n1 runs: %v", err)
	}
	c.Stop("n1")
	if err := r.AskLost(t.Context()); err != nil {
		t.Errorf("once n1 is down: %v", err)
	}
}

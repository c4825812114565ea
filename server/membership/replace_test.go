package membership_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
)

// TestLostVolume: where nodes join without tokens, a member that lost its disk takes its own place again, while the old
// one is down and the others have a quorum. It waits for a person otherwise.
func TestLostVolume(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	if _, err := c.Operator.SetSetting(t.Context(), "join_without_token", "true"); err != nil {
		t.Fatal(err)
	}
	agent := c.Client("/agent/acme/bot/main")
	if _, err := agent.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"n1", "n2", "n3"} {
		if err := os.RemoveAll(c.Config(id).TokenFile); err != nil {
			t.Fatal(err)
		}
	}
	voters := func() (n uint32) {
		m, err := c.Operator.Members(t.Context())
		if err == nil && m.GetFailuresBorne() == 1 {
			n = m.GetVoters()
		}
		return n
	}

	// A second machine with n3's name, while n3 runs.
	other := *c.Config("n3")
	other.DataDir, other.Bind, other.AdminSocket = filepath.Join(t.TempDir(), "data"), testcluster.FreeAddress(t), ""
	other.Join = c.Addresses()
	twin := openConfig(t, c, other)
	twin.says("a member with this ID already exists")
	twin.stop()
	if _, err := os.Stat(filepath.Join(other.DataDir, "keyring")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the second n3 has the keyring: %v", err)
	}

	// n3 loses its disk while n2 is down: one node of three is no quorum.
	c.Stop("n3")
	c.Stop("n2")
	c.Config("n3").Join = c.Addresses()
	if err := os.RemoveAll(c.Config("n3").DataDir); err != nil {
		t.Fatal(err)
	}
	n3 := open(t, c, "n3")
	n3.says("start the other members")
	c.StartNode("n2")
	<-n3.done
	if n3.err != nil {
		t.Fatal(n3.err)
	}
	testcluster.Until(t, "three voters that answer", func() bool { return voters() == 3 })
	c.Stop("n2") // the new disk counts
	if s, err := agent.Get(t.Context(), "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
}

// TestQuorumNeedsTheOldDisk: n2 is one of two voters. It doesn't say its status, as when it is slow or stopping, while its raft
// still commits. If a new disk locked it out now, n1 could never commit again.
func TestQuorumNeedsTheOldDisk(t *testing.T) {
	t.Parallel()
	n1 := serviceOf(&voters{ids: []string{"n1", "n2"}}, nil)
	if _, err := n1.Join(t.Context(), cluster.Peer{Node: "n2"}, &clusterpb.JoinRequest{Address: "127.0.0.1:2"}); !errors.Is(err, refusal.NotYet) {
		t.Error(err)
	}
}

// TestLostQuorum: where nodes join without tokens, those that lost their disks come back by themselves once the cluster was
// recovered without them. Until then they wait with empty disks, and don't keep anybody from recovering it.
func TestLostQuorum(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	if _, err := c.Operator.SetSetting(t.Context(), "join_without_token", "true"); err != nil {
		t.Fatal(err)
	}
	agent := c.Client("/agent/acme/bot/main")
	if _, err := agent.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"n3", "n2", "n1"} {
		c.Stop(id)
		c.Config(id).Join = c.Addresses()
		if err := os.RemoveAll(c.Config(id).TokenFile); err != nil {
			t.Fatal(err)
		}
	}
	var lost []*opening
	for _, id := range []string{"n2", "n3"} {
		if err := os.RemoveAll(c.Config(id).DataDir); err != nil {
			t.Fatal(err)
		}
		n := open(t, c, id)
		n.says("connection refused")
		lost = append(lost, n)
	}
	c.Recover("n1")
	c.StartNode("n1")
	for _, n := range lost {
		if <-n.done; n.err != nil {
			t.Fatal(n.err)
		}
	}
	testcluster.Until(t, "three voters that answer", func() bool {
		m, err := c.Operator.Members(t.Context())
		return err == nil && m.GetVoters() == 3 && m.GetFailuresBorne() == 1
	})
	testcluster.Open(t, c.Operator)
	c.Stop("n1") // the new disks have all of it
	if s, err := agent.Get(t.Context(), "k"); err != nil || s.Text() != "v" {
		t.Fatal(err)
	}
}

// TestRecoveredAtANewAddress: a replacement looks for the old disk at the address that the log has. With a stale one, it
// would take a healthy node for dead.
func TestRecoveredAtANewAddress(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	c.Stop("n1")
	c.Config("n1").Bind = testcluster.FreeAddress(t)
	c.Recover("n1")
	c.StartNode("n1")
	auditor := c.Client("/hexr/auditor/ben")
	testcluster.Until(t, "the log to have the new address", func() bool {
		page, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{Operation: "member.announce"})
		return err == nil && len(page.GetRows()) == 1
	})
}

// TestRecoveryIsRefused: a recovery makes no second cluster, and none that its only disk is no member of.
func TestRecoveryIsRefused(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	c.Stop("n1")
	r, err := server.OpenRecovery(t.Context(), *c.Config("n1"))
	if err != nil {
		t.Fatal(err)
	}
	// The others answer, as when they came back while the command waited for a yes.
	if err := errors.Join(r.Recover(t.Context(), "a test"), r.Close()); err == nil || !strings.Contains(err.Error(), "so it is not lost") {
		t.Errorf("while the others run: %v", err)
	}

	// n1 gets a new audit key. Its log names another one, like that of a new disk that has not got its own join yet.
	if err := os.Remove(filepath.Join(c.Config("n1").DataDir, keyring.AuditKeyName)); err != nil {
		t.Fatal(err)
	}
	file := keyring.NodeKeyFile{Dir: c.Config("n1").DataDir, Logger: slog.New(slog.DiscardHandler)}
	if _, err := keyring.MakeOwnKeys(t.Context(), file, c.Config("n1").Unseal, "n1"); err != nil {
		t.Fatal(err)
	}
	if _, err := server.OpenRecovery(t.Context(), *c.Config("n1")); err == nil || !strings.Contains(err.Error(), "had not finished joining") {
		t.Errorf("a disk that has not joined: %v", err)
	}
}

package server_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestNoQuorumIsSaid: two of three nodes are down. A client with the usual configuration gets that error,
// and does not wait the 12 s that it allows for an election. TestRoutes in package client pins its tries on a fake clock.
func TestNoQuorumIsSaid(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 3)
	agent := c.Dial("/agent/acme/bot/main", client.Config{})
	if _, err := agent.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	c.Stop("n2")
	c.Stop("n3")
	testcluster.Until(t, "n1 to know no leader", func() bool {
		s, err := c.Client("/hexr/operator/ann", "n1").Status(t.Context())
		return err == nil && s.GetLeader() == ""
	})
	begin := time.Now()
	_, err := agent.Get(t.Context(), "k")
	if took := time.Since(begin); !errors.Is(err, client.ErrUnavailable) || took >= 12*time.Second {
		t.Errorf("after %s: %v", took, err)
	}
}

// TestTailFromItsBeginning: the node that shows the audit ends before a first row came. What
// is appended meanwhile is shown by the next one.
func TestTailFromItsBeginning(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	tailing := c.Client("/hexr/auditor/aud", "n2", "n3")
	rows := make(chan *hexrv1.AuditRow, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		ended <- tailing.AuditTail(ctx, &hexrv1.TailRequest{Caller: "spiffe://hexr.cloud/agent/acme/bot/main"}, func(r *hexrv1.AuditRow) error {
			rows <- r
			return nil
		})
	}()
	atN2 := c.Client("/hexr/auditor/ben", "n2") // n2 may apply the tail's row later than the others
	testcluster.Until(t, "the tail to begin", func() bool {
		page, err := atN2.AuditPage(t.Context(), &hexrv1.QueryRequest{Operation: "audit.tail"})
		return err == nil && len(page.GetRows()) > 0
	})
	c.Stop("n2") // it ends the stream before the put: the client goes on at n3
	if _, err := c.Client("/agent/acme/bot/main", "n1").Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	select {
	case r := <-rows:
		if r.GetOperation() != "put" {
			t.Errorf("the first row is of %s", r.GetOperation())
		}
	case err := <-ended:
		t.Fatal(err)
	case <-time.After(time.Minute):
		t.Fatal("the row of the put is not shown")
	}
}

// TestTailLeavesANodeAlone: a node that lost the others has no new rows to show. Its clients are to go on at one that has.
func TestTailLeavesANodeAlone(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stream, err := hexrv1.NewAuditClient(c.GRPC("/hexr/auditor/aud")).Tail(ctx, &hexrv1.TailRequest{})
	if err == nil {
		_, err = stream.Recv() // it says where the tail begins
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Stop("n2")
	c.Stop("n3")
	for err == nil {
		_, err = stream.Recv()
	}
	if !strings.Contains(err.Error(), "no leader is available") {
		t.Errorf("it ends with %v", err)
	}
}

// TestOwnSVIDExpires: nothing renews the node's SVID. It warns, then says that it has expired,
// and is not ready any more, though it lives.
func TestOwnSVIDExpires(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	log := &testcluster.Buffer{}
	dir := t.TempDir()
	c.Add("n1", func(_ string, cfg *server.Config) {
		cfg.Identity = c.Files(dir, "/hexr/node/n1", 15*time.Second)
		cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	})
	operator := c.Begin("n1")
	testcluster.Until(t, "the status to warn", func() bool {
		s, _ := operator.Status(t.Context())
		return strings.Contains(s.GetWarning(), "the certificate of n1 expires")
	})
	testcluster.Until(t, "the end of the SVID to be logged", func() bool { return strings.Contains(log.String(), "SVID or its CA has expired") })
	if !strings.Contains(log.String(), "about to expire") {
		t.Error("it did not warn before")
	}
	cfg := c.TLS("")
	cfg.InsecureSkipVerify = true // as supervisors do
	for path, want := range map[string]int{"/health/live": 200, "/health/ready": 503, "/health": 503} {
		resp, err := testcluster.HTTPWith(cfg).Get("https://" + c.Addr() + path)
		if err == nil {
			_ = resp.Body.Close()
		}
		if err != nil || resp.StatusCode != want {
			t.Errorf("%s: %v, %v", path, resp, err)
		}
	}
}

// TestForeignBundle: a node whose trust bundle does not verify its own certificate would refuse
// everybody, and does not start.
func TestForeignBundle(t *testing.T) {
	t.Parallel()
	c, other := testcluster.New(t), testcluster.NewAuthority(t)
	dir := t.TempDir()
	cfg := c.Add("n1", func(_ string, cfg *server.Config) { cfg.Identity = c.Files(dir, "/hexr/node/n1", time.Hour) })
	testcluster.WriteBundle(t, cfg.Identity.BundleFile, other)
	s, err := server.Open(t.Context(), *cfg)
	if err == nil {
		_ = s.Close(t.Context())
	}
	if err == nil || !strings.Contains(err.Error(), "does not verify this process's own SVID") {
		t.Errorf("it starts: %v", err)
	}
	if _, err := os.Stat(cfg.DataDir + "/raft"); err == nil {
		t.Error("it made a log")
	}
}

// TestTailWaitsForANode: a tail pauses between its tries, so that they last until a node has restarted.
func TestTailWaitsForANode(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	auditor := c.Dial("/hexr/auditor/aud", client.Config{})
	c.Stop("n1")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := auditor.AuditTail(ctx, &hexrv1.TailRequest{}, nil); ctx.Err() == nil {
		t.Errorf("it gave up: %v", err)
	}
}

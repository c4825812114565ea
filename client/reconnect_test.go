package client_test

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

const renewedAgent = "/agent/acme/bot/main"

func dialWithFiles(t *testing.T, c *testcluster.Cluster, id identity.Config) *client.Client {
	return testcluster.Dial(t, client.Config{
		Addrs: c.Addresses(), OnlyAddrs: true, CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile,
	})
}

// callConcurrently makes concurrent calls in the session and over gRPC.
func callConcurrently(ctx context.Context, agent *client.Client) error {
	var calls sync.WaitGroup
	var puts, lists [4]error
	for i := range puts {
		calls.Go(func() { _, puts[i] = agent.Put(ctx, "k", []byte("v"), client.PutOptions{}) })
		calls.Go(func() { _, lists[i] = agent.Requests(ctx) })
	}
	calls.Wait()
	return errors.Join(append(puts[:], lists[:]...)...)
}

// TestRenewalEndsARefusal: a node keeps the connection of a caller that was already revoked when it connected.
func TestRenewalEndsARefusal(t *testing.T) {
	t.Parallel()
	c, errWorks := testcluster.Start(t, 1), errors.New("it works")
	for path, use := range map[string]func(*client.Client) error{
		renewedAgent: func(agent *client.Client) error { return cmp.Or(callConcurrently(t.Context(), agent), errWorks) },
		"/agent/acme/bot/watcher": func(agent *client.Client) error {
			return agent.Watch(t.Context(), client.WatchOptions{}, func(*hexrv1.WatchEvent) error { return errWorks })
		},
		"/hexr/auditor/eve": func(auditor *client.Client) error {
			return auditor.AuditTail(t.Context(), &hexrv1.TailRequest{From: new(uint64)}, func(*hexrv1.AuditRow) error { return errWorks })
		},
	} {
		dir := t.TempDir()
		old := c.Files(dir, path, time.Hour)
		revokeIssued(t, c, path)
		caller := dialWithFiles(t, c, old)
		if err := use(caller); !errors.Is(err, client.ErrDenied) {
			t.Errorf("%s, revoked: %v", path, err)
		}
		c.WriteSVID(dir, path, time.Hour)
		if err := use(caller); !errors.Is(err, errWorks) {
			t.Errorf("%s, renewed: %v", path, err)
		}
	}
}

// revokeIssued revokes the certificates that an identity has got so far.
func revokeIssued(t *testing.T, c *testcluster.Cluster, path string) {
	t.Helper()
	issueTime := func() time.Time { return issuetime.Of(c.SVID(path, time.Hour).Certificates[0]) }
	latest := issueTime()
	testcluster.Until(t, "a later issue time", func() bool { return issueTime().After(latest) })
	if err := c.Operator.Revoke(t.Context(), "spiffe://hexr.cloud"+path, issueTime()); err != nil {
		t.Fatal(err)
	}
}

func TestRefusalIsRetriedOnceForEachRenewal(t *testing.T) {
	t.Parallel()
	c, dir := testcluster.Start(t, 1), t.TempDir()
	if err := c.Operator.Block(t.Context(), "spiffe://hexr.cloud"+renewedAgent); err != nil {
		t.Fatal(err)
	}
	agent := dialWithFiles(t, c, c.Files(dir, renewedAgent, time.Hour))
	isRefused := func(want int) {
		t.Helper()
		if got, err := client.CountRefusals(t.Context(), agent); got != want || !errors.Is(err, client.ErrDenied) {
			t.Errorf("%d refusals, want %d: %v", got, want, err)
		}
	}
	isRefused(1)
	c.WriteSVID(dir, renewedAgent, time.Hour)
	isRefused(2)
	isRefused(1)
}

func TestCallsOutliveADroppedCA(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c, oldCA, dir := testcluster.New(t), testcluster.NewAuthority(t), t.TempDir()
	node := c.Files(t.TempDir(), "/hexr/node/n1", time.Hour, oldCA)
	c.Add("n1", func(_ string, c *server.Config) { c.Identity = node })
	c.Begin("n1")
	lateDir := t.TempDir()
	prompt := dialWithFiles(t, c, oldCA.Files(dir, renewedAgent, time.Hour, c.Authority))
	late := dialWithFiles(t, c, oldCA.Files(lateDir, renewedAgent, time.Hour, c.Authority))
	works := func(name string, agent *client.Client) {
		t.Helper()
		if err := callConcurrently(t.Context(), agent); err != nil {
			t.Fatalf("the %s agent: %v", name, err)
		}
	}
	works("prompt", prompt)
	works("late", late)

	c.WriteSVID(dir, renewedAgent, time.Hour)
	testcluster.WriteBundle(t, node.BundleFile, c.Authority)
	testcluster.Until(t, "the node to drop the old CA", func() bool {
		_, err := late.Requests(t.Context())
		return err != nil
	})
	c.WriteSVID(lateDir, renewedAgent, time.Hour)
	works("prompt", prompt)
	works("late", late)
}

package api_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

func TestPutGetDelete(t *testing.T) {
	t.Parallel()
	node := testcluster.Start(t, 1)
	c := node.Client("/agent/acme/bot/main")
	ctx := t.Context()
	if _, err := c.Put(ctx, "k", []byte("v1"), client.PutOptions{Metadata: map[string]string{"owner": "ann"}}); err != nil {
		t.Fatal(err)
	}
	s, err := c.Get(ctx, "k")
	if err != nil || s.Text() != "v1" || s.Metadata["owner"] != "ann" {
		t.Fatalf("get: %v", err)
	}
	if ok, err := c.Exists(ctx, "k", ""); !ok || err != nil {
		t.Fatal("it does not exist", err)
	}
	if _, err := c.Delete(ctx, "k", ""); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Get(ctx, "k"); !errors.Is(err, client.ErrNotFound) {
		t.Fatalf("get of a deleted secret: %v", err)
	}
	if ok, err := c.Exists(ctx, "k", ""); ok || err != nil {
		t.Fatal("a deleted secret exists", err)
	}
	if _, err := c.Undelete(ctx, "k", ""); err != nil {
		t.Fatal(err)
	}
	n := 0
	for info, err := range c.List(ctx, client.ListOptions{PageSize: 1}) {
		if err != nil || info.GetPath() != "k" || info.GetScope() != "spiffe://"+testcluster.Domain.Name()+"/agent/acme/bot/*" {
			t.Fatal(info, err)
		}
		n++
	}
	if n != 1 {
		t.Fatalf("%d secrets are listed", n)
	}
}

// TestTail: rows come as they are appended, an agent sees only its own, and a block ends the stream.
func TestTail(t *testing.T) {
	t.Parallel()
	node := testcluster.Start(t, 1)
	bot, operator := node.Client("/agent/acme/bot/main"), node.Client("/hexr/operator/ann")
	auditor := node.Client("/hexr/auditor/ben")
	rows := make(chan *hexrv1.AuditRow, 64)
	ended := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	follow := func(c *client.Client) {
		from := uint64(0)
		go func() {
			ended <- c.AuditTail(ctx, &hexrv1.TailRequest{From: &from}, func(r *hexrv1.AuditRow) error {
				rows <- r
				return nil
			})
		}()
	}
	await := func(operation string) *hexrv1.AuditRow {
		t.Helper()
		for {
			select {
			case r := <-rows:
				if r.GetOperation() == operation {
					return r
				}
			case err := <-ended:
				t.Fatalf("the tail ended: %v", err)
			}
		}
	}
	follow(bot)
	await("audit.tail")
	if _, err := operator.Settings(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := bot.Put(ctx, "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if r := await("put"); r.GetPath() != "k" || r.GetCaller() != "spiffe://hexr.cloud/agent/acme/bot/main" {
		t.Errorf("row %v", r)
	}
	if err := operator.Block(ctx, "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, client.ErrDenied) && !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("the tail of a blocked caller: %v", err)
	}
	follow(auditor)
	if r := await("settings.get"); r.GetCaller() != "spiffe://hexr.cloud/hexr/operator/ann" {
		t.Errorf("row %v", r)
	}
	if r := await("block"); r.GetDetail() != "agent/acme/bot" {
		t.Errorf("row %v", r)
	}
	cancel()
	if err := <-ended; err == nil {
		t.Error("a tail ended without its context")
	}
}

// TestWhoAmINamesTheMembers: any node tells a caller where all of them are, and leaves out one that was removed.
func TestWhoAmINamesTheMembers(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	nodes := testcluster.Start(t, 3)
	expect := func(want ...string) {
		t.Helper()
		for _, id := range want {
			bot := nodes.Client("/agent/acme/bot/main", id)
			testcluster.Until(t, id+" to name the members", func() bool {
				who, err := bot.WhoAmI(t.Context())
				return err == nil && slices.Equal(slices.Sorted(slices.Values(who.GetNodes())), slices.Sorted(slices.Values(nodes.Addresses(want...))))
			})
		}
	}
	expect("n1", "n2", "n3")
	if err := nodes.Operator.RemoveMember(t.Context(), "n3"); err != nil {
		t.Fatal(err)
	}
	expect("n1", "n2")
}

// TestRefusalSaysWhy: advice about provisioners comes where a provisioner is the reason, and not with every denial.
func TestRefusalSaysWhy(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	agent := node.Client(botPath)
	if _, err := node.Client(provisionerPath).Put(t.Context(), "k", []byte("v"), client.PutOptions{Scope: botScope}); err != nil {
		t.Fatal(err)
	}
	if _, err := agent.Delete(t.Context(), "k", ""); !errors.Is(err, client.ErrDenied) || !strings.Contains(err.Error(), "because it is provisioned") {
		t.Errorf("a delete of what a provisioner put: %v", err)
	}
	for range 2 {
		if _, err := agent.Put(t.Context(), "own", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := agent.Destroy(t.Context(), "own", "", 2); err != nil {
		t.Fatal(err)
	}
	if _, err := agent.Get(t.Context(), "own"); !errors.Is(err, client.ErrNotFound) || !strings.Contains(err.Error(), "current version was destroyed") {
		t.Errorf("a get of a secret whose current version is gone: %v", err)
	}
	if _, err := agent.Describe(t.Context(), "k", "spiffe://hexr.cloud/agent/other/*"); !errors.Is(err, client.ErrDenied) || strings.Contains(err.Error(), "provisioner") {
		t.Errorf("a look into another tenant: %v", err)
	}
}

// TestDestroyedCurrentVersion: somebody undoes a wrong put by destroying its version. A get finds nothing then, and Exists agrees.
func TestDestroyedCurrentVersion(t *testing.T) {
	t.Parallel()
	c := startNode(t).Client("/agent/acme/bot/main")
	for range 2 {
		if _, err := c.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Destroy(t.Context(), "k", "", 2); err != nil {
		t.Fatal(err)
	}
	if ok, err := c.Exists(t.Context(), "k", ""); ok || err != nil {
		t.Errorf("it exists: %t, %v", ok, err)
	}
}

package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestConfigurationDecidesNothing: three nodes that are configured as differently
// as can be decide the same accesses, in the same order, with the same outcomes.
func TestConfigurationDecidesNothing(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	r := &mixedLoad{t, testcluster.Start(t, 3, func(id string, c *server.Config) {
		switch id {
		case "n1":
			c.Snapshots = server.Snapshots{Entries: 20, Trailing: 5, Interval: 100 * time.Millisecond}
		case "n2":
			c.Version, c.AdminSocket = "another version", ""
			c.Logger = slog.New(slog.NewJSONHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelDebug}))
		case "n3":
			c.Advertise = strings.Replace(c.Bind, "127.0.0.1", "localhost", 1)
			c.Snapshots = server.Snapshots{Entries: 100_000, Trailing: 100_000, Interval: time.Hour}
		}
	})}
	for name, value := range map[string]string{"agent_secrets_max": "9", "agent_bytes_max": "2048", "versions_kept": "3"} {
		if _, err := r.Operator.SetSetting(t.Context(), name, value); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Operator.Block(t.Context(), "agent/acme/blocked"); err != nil {
		t.Fatal(err)
	}
	var load sync.WaitGroup
	for _, id := range []string{"n1", "n2", "n3"} {
		for j := range 3 {
			load.Go(func() { r.mixed(id, fmt.Sprintf("bot%d", j)) })
		}
	}
	load.Wait()
	seen := r.SameAudit()
	for _, want := range []audit.Outcome{
		audit.Granted, audit.Denied, audit.NotFound, audit.Conflict, audit.Shadowed, audit.Replayed, audit.Blocked, audit.Quota,
		audit.Mismatch, audit.Gone,
	} {
		if seen[want] == 0 {
			t.Errorf("the load has no outcome %s", want)
		}
	}
	t.Logf("outcomes: %v", seen)
}

// mixedLoad is on three nodes at the same time.
type mixedLoad struct {
	t *testing.T
	*testcluster.Cluster
}

// mixed is a load through one node with everything that can be refused.
func (r *mixedLoad) mixed(node, agent string) {
	ctx := r.t.Context()
	c, sibling := r.Client("/agent/acme/"+agent+"/main", node), r.Client("/agent/acme/"+agent+"/worker", node)
	stranger, blocked := r.Client("/agent/evil/"+agent+"/main", node), r.Client("/agent/acme/blocked/main", node)
	try := func(_ any, err error) {
		var e *client.Error
		if err != nil && !errors.As(err, &e) || errors.Is(err, client.ErrInvalid) && e.Reason != "REQUEST_ID_REUSED" {
			r.t.Errorf("%s: %v", node, err)
		}
	}
	stale := uint64(77)
	try(c.Put(ctx, "hidden", []byte("v"), client.PutOptions{Scope: "worker"}))
	for n := range 12 {
		path := fmt.Sprintf("p%d", n)
		try(c.Put(ctx, path, bytes.Repeat([]byte("v"), 100), client.PutOptions{}))
		try(c.Put(ctx, "same", []byte("v"), client.PutOptions{Expected: &stale}))
		try(c.Get(ctx, path))
		try(c.Get(ctx, "hidden"))
		try(c.Get(ctx, path, client.At{Scope: "spiffe://hexr.cloud/agent/acme/elsewhere/*"}))
		try(stranger.Get(ctx, path))
		try(sibling.Put(ctx, "hidden", []byte("v"), client.PutOptions{}))
		try(sibling.Destroy(ctx, path, "", 0))
	}
	try(c.Delete(ctx, "p1", ""))
	try(c.Destroy(ctx, "p2", "", 0))
	try(c.Undelete(ctx, "p2", ""))
	_, err := blocked.Get(ctx, "p1")
	try(nil, err)
	r.sameID(node, agent)
}

// sameID uses a request id three times: again, and for another request.
func (r *mixedLoad) sameID(node, agent string) {
	web := r.HTTP("/agent/acme/" + agent + "-again/main") // whose quota nobody has used up
	for _, value := range []string{"a", "a", "b"} {
		body := strings.NewReader(`{"value":"` + value + `","scope":"main"}`)
		req, err := http.NewRequestWithContext(r.t.Context(), http.MethodPut, "https://"+r.Config(node).Bind+"/v1/secrets/id", body)
		if err != nil {
			r.t.Error(err)
			return
		}
		req.Header.Set("Idempotency-Key", fmt.Sprintf("%s at %s", agent, node))
		resp, err := web.Do(req)
		if err != nil {
			r.t.Error(err)
			return
		}
		_ = resp.Body.Close()
	}
}

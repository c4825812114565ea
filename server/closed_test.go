package server_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const bot = "/agent/acme/bot/main"

func second[T any](_ T, err error) error { return err }

func isClosed(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Reason == "CLOSED" && strings.Contains(e.Message, "`hexrd open`")
}

// reopenClosed recovers a cluster of one node, and starts it again.
func reopenClosed(c *testcluster.Cluster) {
	c.Stop("n1")
	c.Recover("n1")
	c.StartNode("n1")
}

func TestClosedClusterRefusesAgentsOnEveryPath(t *testing.T) {
	t.Parallel()
	c, ctx := testcluster.Start(t, 1), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const brokerPath = "/hexr/broker/acme/b"
	brokerID := testcluster.Domain.IDString() + brokerPath
	hide := client.PutOptions{Scope: "spiffe://" + testcluster.Domain.Name() + "/agent/acme/bot/*", Binding: &hexrv1.Binding{Targets: []*hexrv1.Target{
		{Host: "api.own.io", Place: hexrv1.Place_BEARER},
	}}}
	must(second(c.Client("/hexr/provisioner/acme/ci").Put(ctx, "hidden", []byte("a hidden key"), hide)))
	must(second(c.Client(bot).Put(ctx, "k", []byte("v"), client.PutOptions{})))
	must(second(c.Operator.SetSetting(ctx, "vault_api", "true")))
	token, err := c.Client(bot).BrokerToken(ctx, brokerID)
	must(err)
	use := &hexrv1.UseRequest{AgentToken: token, Path: "hidden", Method: "GET", Host: "api.own.io", Port: 443, UrlPath: "/"}
	running, err := c.Client(brokerPath).Use(ctx, use)
	must(err)

	reopenClosed(c)
	agent, broker := c.Dial(bot, client.Config{Retries: 1}), c.Dial(brokerPath, client.Config{Retries: 1})
	for name, err := range map[string]error{
		"get":          second(agent.Get(ctx, "k")),
		"gRPC":         second(agent.Describe(ctx, "k", "")),
		"put":          second(agent.Put(ctx, "k", []byte("w"), client.PutOptions{})),
		"watch":        agent.Watch(ctx, client.WatchOptions{}, func(*hexrv1.WatchEvent) error { return errors.New("an event came") }),
		"audit":        second(agent.AuditPage(ctx, &hexrv1.QueryRequest{})),
		"broker token": second(agent.BrokerToken(ctx, brokerID)),
		"cloud token":  second(agent.IssueToken(ctx, "k", "")),
		"use":          second(broker.Use(ctx, use)),
		"renewal":      second(broker.RenewBegin(ctx, token, "hidden", running.Scope, 1)),
	} {
		if !isClosed(err) || !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if ended, err := broker.CheckUse(ctx, token, []string{running.Receipt}); err != nil || !isClosed(ended[running.Receipt]) {
		t.Errorf("a use from the last epoch: %v, %v", ended, err)
	}
	for _, route := range []string{"GET /v1/secrets/k", "GET /v1/watch", "POST /v1/auth/cert/login"} {
		method, path, _ := strings.Cut(route, " ")
		req, err := http.NewRequestWithContext(ctx, method, "https://"+c.Addr()+path, nil)
		must(err)
		resp, err := c.HTTP(bot).Do(req)
		must(err)
		body, err := io.ReadAll(resp.Body)
		must(errors.Join(err, resp.Body.Close()))
		if resp.StatusCode != http.StatusServiceUnavailable || resp.Header.Get("Retry-After") == "" || !strings.Contains(string(body), "hexrd open") {
			t.Errorf("%s: %d %s", route, resp.StatusCode, body)
		}
	}

	testcluster.Open(t, c.Operator)
	must(second(broker.Use(ctx, use)))
}

// TestRetriesDoNotFloodAClosedCluster also checks that they leave the agent its own rate limit.
func TestRetriesDoNotFloodAClosedCluster(t *testing.T) {
	t.Parallel()
	c, ctx := testcluster.Start(t, 1), t.Context()
	const burst, tries = 20, 300
	if _, err := c.Operator.SetSetting(ctx, "rate_burst", "20"); err != nil {
		t.Fatal(err)
	}
	reopenClosed(c)
	began, raw := time.Now(), hexrv1.NewVaultClient(c.GRPC(bot))
	for range tries {
		if _, err := raw.Get(ctx, &hexrv1.GetRequest{Path: "k"}); err == nil || !strings.Contains(err.Error(), "hexrd open") {
			t.Fatal(err)
		}
	}
	most := burst + 1 + int(time.Since(began).Seconds())
	if _, err := raw.WhoAmI(ctx, &hexrv1.WhoAmIRequest{}); err != nil {
		t.Error(err)
	}
	page, err := c.Operator.AuditPage(ctx, &hexrv1.QueryRequest{Operation: "get", PageSize: tries})
	if rows := len(page.GetRows()); err != nil || rows < burst || rows > most {
		t.Errorf("%d rows, want %d to %d: %v", rows, burst, most, err)
	}
	testcluster.Open(t, c.Operator)
	for range burst / 2 {
		if _, err := raw.List(ctx, &hexrv1.ListRequest{}); err != nil {
			t.Fatal(err)
		}
	}
}

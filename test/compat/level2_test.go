//go:build compat

package compat

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func (c cluster) rollBackKey() error {
	_, err := c.try(current(c.t), rotator, "rollback", "key")
	return err
}

func (c cluster) wantLevel2Refused(outdated ...string) {
	c.t.Helper()
	wantUpgradeNeeded(c.t, c.rollBackKey(), outdated...)
}

// wantRawRollbackRefused does not ask for the level first.
func wantRawRollbackRefused(n *node, outdated ...string) {
	t := n.t
	t.Helper()
	var answer []byte
	testcluster.Until(t, "an answer", func() bool { // this client does not retry during an election
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+n.addr+"/v1/secrets/key:rollback", strings.NewReader("{}"))
		check(t, err)
		resp, err := n.ca.HTTP(rotator).Do(req)
		check(t, err)
		answer, err = io.ReadAll(resp.Body)
		check(t, errors.Join(err, resp.Body.Close()))
		return resp.StatusCode != http.StatusServiceUnavailable
	})
	wantUpgradeNeeded(t, errors.New(string(answer)), outdated...)
}

// rollBackReleasedVersions restores versions that fill wrote below level 2.
func (c cluster) rollBackReleasedVersions(tenant string) {
	t, ctx, id := c.t, c.t.Context(), agent(tenant, "bot/main")
	t.Helper()
	c.run(current(t), id, "rollback", "many/versions", "--version", "12") // sealed before the keys were rotated
	if s, err := c.client(id).Get(ctx, "many/versions"); err != nil || !bytes.Equal(s.Reveal(), valueOf("many/versions", 12)) {
		t.Errorf("version 12 was not restored: %v", err)
	}

	ci, scope := c.client(provisioner(tenant)), domain+agent(tenant, "bot/*")
	_, err := ci.Rollback(ctx, "brokered", client.RollbackOptions{Scope: scope})
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Reason != "BINDING_CHANGED" {
		t.Errorf("a rollback to a version whose binding was never recorded: %v", err)
	}
	c.succeeds()(ci.Put(ctx, "brokered", []byte("sk-mistake"), client.PutOptions{Scope: scope}))
	c.succeeds()(ci.Rollback(ctx, "brokered", client.RollbackOptions{Scope: scope}))
	used := c.use(id, brokerOf(tenant), &hexrv1.UseRequest{Path: "brokered", Method: http.MethodPost, Host: "api.example.com", Port: 443, UrlPath: "/v1"})
	if got := string(used.Value.Reveal()); got != "sk-brokered-2" {
		t.Errorf("the broker gets %q, not the key that was current at the upgrade", got)
	}
}

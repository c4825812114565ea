//go:build compat

package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	day = 24 * time.Hour
	// readableVersions is how many versions of fill's secrets its agents can read.
	readableVersions = 29
)

var domain = testcluster.Domain.IDString()

func agent(tenant, name string) string { return "/agent/" + tenant + "/" + name }
func provisioner(tenant string) string { return "/hexr/provisioner/" + tenant + "/ci" }

// mapped is an identity that only an identity rule makes an agent.
func mapped(tenant string) string { return "/ns/" + tenant + "/sa/bot" }

func valueOf(path string, version uint64) []byte {
	return fmt.Appendf(nil, "%s at %d \x00\xff", path, version)
}

// fill stores some of everything that the released hexrd can store, for one tenant.
func (c cluster) fill(tenant string) {
	c.t.Helper()
	c.fillSettings(tenant)
	c.fillSecrets(tenant)
	if releasedLevel(c.t) >= 1 {
		c.fillLevel1(tenant)
	}
	if releasedLevel(c.t) >= 2 {
		c.fillLevel2(tenant)
	}
	if releasedLevel(c.t) >= 3 {
		c.fillLevel3(tenant)
	}
	c.rotateKeys() // the versions above get rewrapped, those below are sealed with the new keys
	c.fillRotations(tenant)
	c.fillProvisioned(tenant)
	c.fillRequests(tenant)
}

// succeeds returns a function that takes the results of a call, and fails the test on an error.
func (c cluster) succeeds() func(any, error) {
	return func(_ any, err error) {
		c.t.Helper()
		check(c.t, err)
	}
}

// put writes the first versions of a secret.
func (c cluster) put(writer *client.Client, path string, versions uint64, o client.PutOptions) {
	c.t.Helper()
	for v := range versions {
		c.succeeds()(writer.Put(c.t.Context(), path, valueOf(path, v+1), o))
	}
}

func (c cluster) fillSettings(tenant string) {
	ctx, ok, op := c.t.Context(), c.succeeds(), c.client(operator)
	for name, value := range map[string]string{"versions_kept": "12", "undelete_window": "72h", "value_max_bytes": "200000", "jwt_svid": "true"} {
		ok(op.SetSetting(ctx, name, value))
	}
	ok(op.AddIdentity(ctx, &hexrv1.IdentityRule{Id: domain + "/ns/" + tenant + "/sa/{agent}", Class: "agent", Tenant: tenant}))
	ok(op.AddIdentity(ctx, &hexrv1.IdentityRule{Id: domain + "/deploy/" + tenant, Class: "provisioner", Tenant: tenant, Name: "deploy"}))
	check(c.t, errors.Join(op.Block(ctx, "agent/"+tenant+"/rogue"), op.Block(ctx, "agent/"+tenant+"/other"), op.Unblock(ctx, "agent/"+tenant+"/other")))
	ok(op.CreateToken(ctx, "spare-"+tenant, day))
}

func (c cluster) fillSecrets(tenant string) {
	ctx, ok, bot := c.t.Context(), c.succeeds(), c.client(agent(tenant, "bot/main"))
	c.put(bot, "labelled", 1, client.PutOptions{Metadata: map[string]string{"owner": "Zoë", "env": "prod"}})
	c.put(bot, "many/versions", 15, client.PutOptions{}) // more than are kept
	ok(bot.Destroy(ctx, "many/versions", "", 9))
	ok(bot.Put(ctx, "large", bytes.Repeat(valueOf("large", 1), 10_000), client.PutOptions{}))
	c.put(bot, "private", 1, client.PutOptions{Scope: "main"})
	c.put(c.client(agent(tenant, "other/worker")), "private", 2, client.PutOptions{Scope: "worker"})
	for _, path := range []string{"deleted", "undeleted", "destroyed"} {
		c.put(bot, path, 2, client.PutOptions{})
		ok(bot.Delete(ctx, path, ""))
	}
	ok(bot.Undelete(ctx, "undeleted", ""))
	ok(bot.Destroy(ctx, "destroyed", "", 0))
	c.put(bot, "expiring", 1, client.PutOptions{ExpiresIn: 30 * day})
	c.put(bot, "expired", 1, client.PutOptions{ExpiresIn: time.Second})
	testcluster.Until(c.t, "an expired version to be swept", func() bool { // it is listed until then
		listed := false
		for _, err := range bot.List(ctx, client.ListOptions{Prefix: "expired", IncludeDeleted: true}) {
			check(c.t, err)
			listed = true
		}
		return !listed
	})
}

func (c cluster) rotateKeys() {
	op := c.client(operator)
	c.succeeds()(op.RotateKeys(c.t.Context(), "both"))
	testcluster.Until(c.t, "the new keys to be active", func() bool {
		keys, err := op.KeysStatus(c.t.Context())
		return err == nil && !slices.ContainsFunc(keys, func(k *hexrv1.Key) bool { return k.GetState() == "pending" })
	})
}

func (c cluster) fillRotations(tenant string) {
	ctx, ok, bot := c.t.Context(), c.succeeds(), c.client(agent(tenant, "bot/main"))
	c.put(bot, "scheduled", 1, client.PutOptions{Rotation: new(90 * day)})
	c.put(bot, "rotated", 1, client.PutOptions{Metadata: map[string]string{"kind": "password"}})
	ok(bot.SetRotation(ctx, "rotated", "", 7*day))
	ok(bot.Rotate(ctx, "rotated", client.RotateOptions{Value: valueOf("rotated", 2), Grace: new(2 * day)}))

	c.put(bot, "pending", 1, client.PutOptions{})
	interrupted, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err := bot.Rotate(interrupted, "pending", client.RotateOptions{
		Value: valueOf("pending", 2), Lease: 5 * time.Second,
		Verify: func(context.Context, client.Secret) error { cancel(); return context.Canceled },
	})
	if interrupted.Err() == nil {
		c.t.Fatalf("the rotation staged nothing: %v", err)
	}
}

func (c cluster) fillProvisioned(tenant string) {
	ci, scope := c.client(provisioner(tenant)), domain+agent(tenant, "bot/*")
	c.put(ci, "shared", 2, client.PutOptions{Scope: domain + agent(tenant, "*")})
	c.put(ci, "canary/refuse", 1, client.PutOptions{Scope: scope, Canary: "refuse"})
	c.put(ci, "canary/block", 1, client.PutOptions{Scope: domain + agent(tenant, "curious/*"), Canary: "block"})
	c.succeeds()(ci.Put(c.t.Context(), "brokered", []byte("sk-brokered"), client.PutOptions{Scope: scope, Binding: &hexrv1.Binding{
		Targets: []*hexrv1.Target{{Host: "api.example.com", Prefix: "/v1", Methods: []string{"POST"}, Place: hexrv1.Place_HEADER, Name: "X-Key"}},
	}}))
	c.succeeds()(ci.Put(c.t.Context(), "brokered", []byte("sk-brokered-2"), client.PutOptions{Scope: scope}))
	c.run(released(c.t), provisioner(tenant), "cloud", "put", "cloud/aws", "--role", "arn:aws:iam::123456789012:role/reports", "--scope", scope)
}

func (c cluster) fillRequests(tenant string) {
	ctx, ok, bot, ci := c.t.Context(), c.succeeds(), c.client(agent(tenant, "bot/main")), c.client(provisioner(tenant))
	ask := func(path string) *hexrv1.SecretRequest {
		request, err := bot.RequestSecret(ctx, path, "needed for "+path)
		check(c.t, err)
		return request
	}
	ask("requested/open")
	ok(ci.DenyRequest(ctx, ask("requested/denied"), "use the shared one"))
	ok(ci.ApproveRequest(ctx, ask("requested/approved"), valueOf("requested/approved", 1), client.PutOptions{}))
}

// resume continues what fill left open, which takes stored state that no listing shows.
func (c cluster) resume(tenant string) {
	c.t.Helper()
	ctx, bot := c.t.Context(), c.client(agent(tenant, "bot/main"))
	wantValue := func(path string, version uint64) {
		c.t.Helper()
		if s, err := bot.Get(ctx, path); err != nil || !bytes.Equal(s.Reveal(), valueOf(path, version)) {
			c.t.Errorf("%s: want version %d, got %d: %v", path, version, s.Version, err)
		}
	}
	c.succeeds()(bot.Undelete(ctx, "deleted", ""))
	wantValue("deleted", 2)
	c.succeeds()(bot.Put(ctx, "many/versions", valueOf("many/versions", 16), client.PutOptions{Expected: new(uint64(15))}))
	wantValue("many/versions", 16)

	var err error
	testcluster.Until(c.t, "the lease of the interrupted rotation to expire", func() bool {
		_, err = bot.Rotate(ctx, "pending", client.RotateOptions{Generate: client.Key(32), Verify: func(context.Context, client.Secret) error { return nil }})
		return !errors.Is(err, client.ErrRotating)
	})
	check(c.t, err)
	wantValue("pending", 2)

	if releasedLevel(c.t) >= 1 {
		c.renewGrant(tenant, "third")
	}

	curious := c.client(agent(tenant, "curious/main"))
	_, tripped := curious.Get(ctx, "canary/block")
	if _, err := curious.Get(ctx, "shared"); tripped == nil || !errors.Is(err, client.ErrDenied) {
		c.t.Errorf("the canary did not block its reader: %v, then %v", tripped, err)
	}
}

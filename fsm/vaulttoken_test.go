package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
)

func vaultToken(loginKey byte, ttl time.Duration) *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_VaultToken{VaultToken: &fsmpb.VaultToken{LoginKey: []byte{loginKey}, Ttl: int64(ttl)}}}
}

func withToken(token *fsmpb.SVIDGrant, a *fsmpb.Access) *fsmpb.Access {
	a.Svid, a.TokenDigest, a.Signers, a.Expires = fsmpb.SVIDKind_SVID_KIND_VAULT_TOKEN, make([]byte, 32), token.GetSigners(), token.GetExpires()
	return a
}

func TestWhatVaultTokensMayDo(t *testing.T) {
	b := loginCluster(t)
	b.One(mainID, vaultToken(1, 0), no)
	b.wantRow(audit.OpIssueToken, "Vault token")
	b.Set("vault_api", "true")
	b.One(operID, vaultToken(1, 0), no)
	token := b.One(mainID, vaultToken(1, 0), ok).GetSvidGrant()
	b.wantRow(audit.OpIssueToken, "Vault token, login key 4bf5122f344554c5")
	b.One(provID, withToken(token, putAs(other, nil)), ok)
	b.One(mainID, withToken(token, get("k", "", 0)), ok)
	if kind := b.Machine.(*fsmtest.Model).Last.SVID; kind != audit.SVIDJWT {
		t.Errorf("the row has the kind %v", kind)
	}
	b.One(provID, withToken(token, get("k", agentScope, 0)), no)
	b.One(provID, withToken(token, begin("k", agentScope, time.Minute)), no)
	b.One(operID, withToken(token, &fsmpb.Access{Op: &fsmpb.Access_List{List: &fsmpb.List{Scope: agentScope}}}), no)

	byBrokerToken := connect("app")
	byBrokerToken.Op = vaultToken(1, 0).GetOp()
	for _, a := range []*fsmpb.Access{withToken(token, connect("app")), withToken(token, renewBegin(agentScope, 1)), withToken(token, brokerToken([]byte{1})), byBrokerToken} {
		if b.State().Validate(b.Access(mainID, a)) == nil {
			t.Errorf("the leader accepts %v", a)
		}
	}
}

func TestVaultTokensAreRevoked(t *testing.T) {
	for name, c := range map[string]struct {
		change func(bench)
		want   fsmpb.Outcome
	}{
		"nothing":        {func(bench) {}, none},
		"issuer removed": {func(b bench) { b.One(operID, oidcRemove(), ok) }, no},
		"member removed": {func(b bench) { b.Leave("n2") }, no},
		"turned off":     {func(b bench) { b.Set("vault_api", "false") }, no},
		"blocked":        {func(b bench) { b.One(operID, blockOf("agent/acme/bot"), ok) }, blocked},
	} {
		t.Run(name, func(t *testing.T) {
			b := loginCluster(t)
			login := b.login()
			login.GetLogin().VaultToken = true
			b.All(no, login)
			b.Set("vault_api", "true")
			parent := b.Do(login)[0].GetSvidGrant()
			if detail := b.Machine.(*fsmtest.Model).Last.Detail; !strings.HasPrefix(detail, "Vault token, login with issuer key k1") {
				t.Errorf("the login's row says %q", detail)
			}
			child := b.One(loggedIn, withToken(parent, vaultToken(1, 0)), ok).GetSvidGrant()
			c.change(b)
			b.One(loggedIn, withToken(parent, get("k", "", 0)), c.want)
			b.One(loggedIn, withToken(child, get("k", "", 0)), c.want)
		})
	}
}

func TestVaultTokenLifetimes(t *testing.T) {
	b := loginCluster(t)
	b.Set("vault_api", "true")
	for ttl, want := range map[time.Duration]time.Duration{0: 30 * time.Minute, time.Minute: time.Minute, 1<<63 - 1: 30 * time.Minute} {
		token := b.One(mainID, vaultToken(0, ttl), ok).GetSvidGrant()
		expires := b.Now + int64(want)
		for i := range byte(20) {
			token = b.One(mainID, withToken(token, vaultToken(i%5, 0)), ok).GetSvidGrant()
		}
		if token.GetExpires() != expires {
			t.Errorf("ttl %v: a descendant expires %v later", ttl, time.Duration(token.GetExpires()-expires))
		}
		b.One(mainID, withToken(token, vaultToken(5, 0)), wrong) // a sixth signer
	}
}

func TestVaultTokenTTL(t *testing.T) {
	b := loginCluster(t)
	b.All(ok, b.Access(operID, raise(2, uint32(len(b.State().EveryJoin())))))
	b.Set("vault_api", "true")
	b.Set("vault_token_ttl", "1m")
	login := b.login()
	login.GetLogin().VaultToken = true
	for a, want := range map[*fsmpb.Access]time.Duration{
		login: time.Minute, b.Access(mainID, vaultToken(0, 0)): time.Minute, b.Access(mainID, vaultToken(0, time.Hour)): time.Minute,
		b.Access(mainID, vaultToken(0, time.Second)): time.Second, b.login(): 30 * time.Minute,
	} {
		if expires := b.Do(a)[0].GetSvidGrant().GetExpires(); expires != b.Now+int64(want) {
			t.Errorf("%v lasts %v, want %v", a.GetOp(), time.Duration(expires-b.Now), want)
		}
	}
}

func TestVaultClientSettingsNeedLevel2(t *testing.T) {
	for _, name := range []string{"vault_mounts", "vault_token_ttl"} {
		if level := fsm.LevelOf(&fsmpb.Access{Op: &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: name}}}); level != 2 {
			t.Errorf("%s needs level %d", name, level)
		}
	}
}

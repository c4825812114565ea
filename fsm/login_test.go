package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	issuerURL = "https://issuer.example"
	keysyncID = "spiffe://hexr.cloud/hexr/keysync/s"
	loggedIn  = "spiffe://hexr.cloud/oidc/x/bot"
)

func oidcAdd(name, kind, owner string, replace bool, urls ...string) *fsmpb.Access {
	issuer := &fsmpb.OIDCIssuer{Name: name, Kind: kind, Audience: "hexrd", OwnerId: owner}
	for _, url := range urls {
		issuer.KeySets = append(issuer.KeySets, &fsmpb.OIDCKeySet{Url: url})
	}
	return &fsmpb.Access{Op: &fsmpb.Access_OidcAdd{OidcAdd: &fsmpb.OIDCAdd{Issuer: issuer, Replace: replace}}}
}

func oidcKeys(thumbprint string) *fsmpb.Access {
	set := &fsmpb.OIDCKeySet{Url: issuerURL, Keys: []*fsmpb.OIDCKey{{PublicKey: []byte{1}, Thumbprint: thumbprint}}}
	return &fsmpb.Access{Op: &fsmpb.Access_OidcSetKeys{OidcSetKeys: &fsmpb.OIDCSetKeys{Name: "x", KeySet: set}}}
}

func oidcRemove() *fsmpb.Access {
	return &fsmpb.Access{Op: &fsmpb.Access_OidcRemove{OidcRemove: &fsmpb.OIDCRemove{Name: "x"}}}
}

func brokerToken(loginKey []byte, signers ...uint64) *fsmpb.Access {
	return &fsmpb.Access{Signers: signers, Op: &fsmpb.Access_BrokerToken{BrokerToken: &fsmpb.BrokerToken{LoginKey: loginKey, Broker: brokerID}}}
}

func (b bench) admit(r *fsmpb.IdentityRule, want fsmpb.Outcome) {
	b.T.Helper()
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_IdentityAdd{IdentityAdd: &fsmpb.IdentityAdd{Rule: r}}}, want)
}

// loginCluster has the members n1 and n2, and an issuer x with the key k1 whose callers are agents.
func loginCluster(t testing.TB) bench {
	b := keyCluster(t)
	b.Configure("n1", "n2")
	b.One(operID, raise(1, 2), ok)
	b.One(nodeID, oidcAdd("x", "kubernetes", "", false, issuerURL), ok)
	b.One(keysyncID, oidcKeys("k1"), ok)
	b.admit(&fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/oidc/x/{agent}", Class: "agent", Tenant: "acme"}, ok)
	return b
}

// login returns a login that n2 has verified.
func (b bench) login() *fsmpb.Access {
	op := &fsmpb.Login{LoginKey: []byte{2}, Issuer: b.State().Signers.Issuer("x").GetNumber(), Url: issuerURL, Thumbprint: "k1"}
	a := b.Access(loggedIn, &fsmpb.Access{Svid: fsmpb.SVIDKind_SVID_KIND_JWT, TokenDigest: make([]byte, 32), Op: &fsmpb.Access_Login{Login: op}})
	a.Node = "n2"
	return a
}

// TestLogRevokesLogins: the log decides, even if the entry node has not applied the change.
func TestLogRevokesLogins(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(bench)
		login, get fsmpb.Outcome
	}{
		"a second URL":   {func(b bench) { b.One(nodeID, oidcAdd("x", "kubernetes", "", true, issuerURL, "https://b"), ok) }, ok, none},
		"another URL":    {func(b bench) { b.One(nodeID, oidcAdd("x", "kubernetes", "", true, "https://b"), ok) }, no, no},
		"another key":    {func(b bench) { b.One(keysyncID, oidcKeys("k2"), ok) }, no, none},
		"member removed": {func(b bench) { b.Leave("n2") }, no, no},
		"issuer removed": {func(b bench) { b.One(operID, oidcRemove(), ok) }, no, no},
		"issuer added again": {func(b bench) {
			b.One(operID, oidcRemove(), ok)
			b.One(nodeID, oidcAdd("x", "kubernetes", "", false, issuerURL), ok)
			b.One(keysyncID, oidcKeys("k1"), ok)
		}, no, no},
	} {
		t.Run(name, func(t *testing.T) {
			b := loginCluster(t)
			late, svid := b.login(), b.Do(b.login())[0].GetSvidGrant()
			token := b.One(loggedIn, brokerToken([]byte{1}, svid.GetSigners()...), ok).GetSvidGrant() // from n1
			c.change(b)
			b.All(c.login, late)
			for _, grant := range []*fsmpb.SVIDGrant{svid, token} {
				read := get("k", "", 0)
				read.Signers = grant.GetSigners()
				b.One(loggedIn, read, c.get)
			}
		})
	}
}

func TestLoginTimes(t *testing.T) {
	b := loginCluster(t)
	short, expired, early := b.login(), b.login(), b.login()
	short.Expires, expired.Expires, early.GetLogin().NotBefore = b.Now+int64(time.Minute), b.Now, b.Now+int64(2*time.Minute)
	first := b.Do(short)[0]
	if life := time.Duration(first.GetSvidGrant().GetExpires() - first.GetTime()); life != 30*time.Minute {
		t.Errorf("the SVID lasts %v", life)
	}
	b.All(fsmpb.Outcome_OUTCOME_EXPIRED, expired)
	b.All(no, early)

	before := b.State()
	if b.All(ok, b.login()); b.State().Differs(before) {
		t.Error("a second login changed the state")
	}
	b.Now += int64(59 * time.Minute)
	last := b.Do(b.login())[0].GetSvidGrant().GetSigners()
	for i, want := range []bool{true, true, false} {
		b.Now += int64(29 * time.Minute)
		b.One(mainID, brokerToken([]byte{byte(i)}), ok) // a new key clears out old ones
		if b.State().Signers.Has(last) != want || !slices.Equal(last, first.GetSvidGrant().GetSigners()) {
			t.Errorf("after %d minutes the key of %v should be kept: %t", 29*(i+1), last, want)
		}
	}
	b.Now += int64(fsm.OIDCKeyLifetime)
	b.All(no, b.login())
	b.One(keysyncID, oidcKeys("k1"), ok)
	b.All(ok, b.login())
}

func TestRulesForIssuers(t *testing.T) {
	b := loginCluster(t)
	b.admit(&fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/a", Class: "keysync", Name: "s"}, wrong)

	b.One(nodeID, oidcAdd("x", "generic", "", true, issuerURL), ok)
	b.All(no, b.login()) // the pattern is older than this issuer
	b.admit(&fsmpb.IdentityRule{Id: "spiffe://hexr.cloud/oidc/x/*/{agent}", Class: "agent", Tenant: "acme"}, wrong)
	b.admit(&fsmpb.IdentityRule{Id: loggedIn, Class: "broker", Tenant: "acme", Name: "b"}, ok)
	b.All(ok, b.login())

	b.One(nodeID, oidcAdd("x", "github", "1", true, issuerURL), ok)
	b.All(no, b.login())
	b.admit(&fsmpb.IdentityRule{Id: loggedIn + "2", Class: "broker", Tenant: "acme", Name: "b"}, wrong)
}

func TestWhoChangesIssuers(t *testing.T) {
	b := loginCluster(t)
	b.One(operID, oidcAdd("y", "generic", "", false, "https://b"), no)
	b.One(keysyncID, oidcAdd("y", "generic", "", false, "https://b"), no)
	b.One(operID, oidcKeys("k2"), no)
	b.One(keysyncID, oidcRemove(), no)

	b.One(nodeID, oidcAdd("x", "kubernetes", "", false, issuerURL), ok) // a repetition
	b.One(nodeID, oidcAdd("x", "generic", "", false, issuerURL), clash)
	b.One(nodeID, oidcAdd("y", "github", "1", false, issuerURL), clash)
	b.One(nodeID, oidcAdd("y", "github", "1", false, "https://b"), ok)
	b.One(nodeID, oidcAdd("z", "github", "1", false, "https://b"), clash)
	b.One(nodeID, oidcAdd("z", "github", "2", false, "https://b"), ok)

	static := oidcAdd("x", "kubernetes", "", true)
	issuer := static.GetOidcAdd().GetIssuer()
	issuer.StaticKeys, issuer.KeySets = true, []*fsmpb.OIDCKeySet{oidcKeys("k1").GetOidcSetKeys().GetKeySet()}
	b.One(nodeID, static, ok)
	b.One(keysyncID, oidcKeys("k2"), no)

	for want, a := range map[string]*fsmpb.Access{
		"--kind": oidcAdd("a", "azure", "", false, issuerURL), "name": oidcAdd("a/b", "generic", "", false, issuerURL),
		"--owner-id": oidcAdd("a", "gitlab", "", false, issuerURL), "numeric": oidcAdd("a", "github", "acme", false, issuerURL),
		"--issuer": oidcAdd("a", "generic", "", false), "https://": oidcAdd("a", "generic", "", false, "http://b"),
	} {
		if err := b.State().Validate(b.Access(nodeID, a)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestLoginsNeedLevel1(t *testing.T) {
	b := keyCluster(t)
	for _, a := range []*fsmpb.Access{b.login(), brokerToken([]byte{1}), oidcAdd("x", "generic", "", false, issuerURL), oidcKeys("k"), oidcRemove()} {
		if err := b.State().Validate(b.Access(nodeID, a)); !strings.Contains(fmt.Sprint(err), "feature level 1") {
			t.Errorf("%T: %v", a.GetOp(), err)
		}
	}
	if _, err := b.State().Caller(keysyncID); err == nil || b.State().CheckSubject(keysyncID) == nil {
		t.Error("level 0 knows the class keysync")
	}
}

// TestLargestSigners adds as many login keys and issuers as the state holds, each as large as possible.
func TestLargestSigners(t *testing.T) {
	b := newCluster(t)
	long := func(n, size int) string { return fmt.Sprintf("1%0*d", size-1, n) }
	b.One(operID, raise(1, 1), ok)
	var all []*fsmpb.Access
	for i := range 300 {
		all = append(all, b.Access(mainID, brokerToken([]byte(long(i, 600)))))
	}
	if b.All(ok, all...); len(b.State().Signers.GetKeys()) != 256 {
		t.Errorf("%d login keys", len(b.State().Signers.GetKeys()))
	}
	keys := slices.Repeat([]*fsmpb.OIDCKey{{Id: long(0, 256), PublicKey: make([]byte, 600), Thumbprint: long(0, 63)}}, 100)
	all = nil
	for i := range 64 {
		a := oidcAdd(long(i, 63), "github", long(i, 63), false, long(0, 256), long(1, 256))
		issuer := a.GetOidcAdd().GetIssuer()
		issuer.Audience, issuer.StaticKeys, issuer.KeySets[0].Keys, issuer.KeySets[1].Keys = long(0, 256), true, keys, keys
		all = append(all, b.Access(nodeID, a))
	}
	for entry := range slices.Chunk(all, 8) {
		b.All(ok, entry...)
	}
	b.One(nodeID, oidcAdd("x", "generic", "", false, issuerURL), full)
	if size, most := b.largest()[fsm.TableSigners], designedBounds(t)[fsm.TableSigners]; size > most || size < most/2 {
		t.Errorf("the row has %d bytes; DESIGN.md allows %d", size, most)
	}
}

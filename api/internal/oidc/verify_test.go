package oidc

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/refusal"
)

const audience = "hexrd://test.example"

type set = oidctest.Claims

var usualClaims = map[string]set{
	"kubernetes": oidctest.ServiceAccount("acme", "bot"),
	"github":     {"sub": "repo:acme/app:ref:refs/heads/main", "repository_owner_id": "123", "repository_id": "456", "event_name": "push", "ref": "refs/heads/main"},
	"gitlab":     {"namespace_id": "123", "project_id": "456", "job_project_id": "456", "pipeline_source": "push", "ref": "main", "ref_path": "refs/heads/main", "ref_protected": "true"},
	"generic":    {"sub": "1089"},
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newIssuer() oidctest.Issuer { return oidctest.New("https://issuer.example", audience) }

// trusting returns a state with one issuer, x, which has the URLs and keys of these.
func trusting(kind string, urls ...oidctest.Issuer) *fsm.State {
	issuer := &fsmpb.OIDCIssuer{Name: "x", Kind: kind, Audience: audience, OwnerId: "123"}
	for _, i := range urls {
		issuer.KeySets = append(issuer.KeySets, &fsmpb.OIDCKeySet{Url: i.URL, Keys: must(ParseKeys(i.JWKS())), ConfirmedAt: time.Now().UnixNano()})
	}
	return &fsm.State{TrustDomain: "test.example", Signers: &fsmpb.Signers{Issuers: []*fsmpb.OIDCIssuer{issuer}}}
}

// check wants the ID's path after oidc/x if want starts with a slash, and otherwise an error that contains want.
func check(t *testing.T, st *fsm.State, token string, now time.Time, want string) {
	t.Helper()
	got, err := Verify(st, token, now)
	if want[0] == '/' && got.ID != "spiffe://test.example/oidc/x"+want || want[0] != '/' && !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %q, %v; want %s", got.ID, err, want)
	}
}

// TestPitfalls has the mistakes that other verifiers of OIDC tokens have made.
func TestPitfalls(t *testing.T) {
	const pod, main = "/ns/acme/sa/bot", "refs_2fheads_2fmain"
	issuer, now := newIssuer(), time.Now()
	for name, cases := range map[string][]struct {
		kind   string
		claims set
		want   string
	}{
		"exactly one audience": {
			{"kubernetes", set{"aud": []string{audience}}, pod},
			{"kubernetes", set{"aud": nil}, "wrong audience"},
			{"kubernetes", set{"aud": "https://kubernetes.default.svc"}, audience},
			{"kubernetes", set{"aud": []string{audience, "vault"}}, "wrong audience"},
		},
		"the format of GitHub's sub does not matter": {
			{"github", nil, "/456/ref/" + main},
			{"github", set{"sub": "repo:acme@123/app@456:ref:refs/heads/main"}, "/456/ref/" + main},
			{"github", set{"repository_id": "789", "environment": "prod"}, "/789/env/prod"},
		},
		"anybody can get a CI token": {
			{"github", set{"repository_owner_id": "124"}, "wrong owner"},
			{"github", set{"repository_owner_id": nil}, "wrong owner"},
			{"gitlab", set{"namespace_id": "124", "job_namespace_id": "123"}, "wrong owner"},
		},
		"forks carry the target's project": {
			{"github", set{"event_name": "pull_request", "ref": "refs/pull/1/merge", "environment": "prod"}, "/456/pr"},
			{"github", set{"event_name": "pull_request_target"}, "/456/pr"},
			{"github", set{"event_name": "dynamic", "ref": "refs/pull/1/head"}, "/456/pr"},
			{"gitlab", set{"pipeline_source": "merge_request_event"}, "/456/mr"},
			{"gitlab", set{"pipeline_source": "external_pull_request_event"}, "/456/mr"},
			{"gitlab", set{"pipeline_source": "parent_pipeline", "job_project_id": "1"}, "/456/mr"},
			{"gitlab", nil, "/456/protected/" + main},
			{"gitlab", set{"ref_protected": "false"}, "/456/unprotected/" + main},
			{"gitlab", set{"ref_path": "refs/tags/main"}, "/456/protected/refs_2ftags_2fmain"},
		},
		"clocks run ahead": {
			{"kubernetes", set{"nbf": now.Unix() + 60, "iat": now.Unix() + 60}, pod},
			{"kubernetes", set{"nbf": now.Unix() + 61}, "not valid yet"},
			{"kubernetes", set{"iat": now.Unix() + 61}, "not valid yet"},
			{"kubernetes", set{"exp": now.Unix() + 1}, pod},
			{"kubernetes", set{"exp": now.Unix()}, "expired"},
			{"kubernetes", set{"exp": nil}, "no exp"},
		},
		"odd claims": {
			{"kubernetes", set{"kubernetes.io": "text"}, "needs kubernetes.io"},
			{"github", set{"event_name": nil}, "event_name"},
			{"gitlab", set{"pipeline_source": nil}, "pipeline_source"},
			{"generic", set{"sub": nil}, "needs sub"},
			{"generic", set{"sub": "../../hexr/node/n1"}, "/.._2f.._2fhexr_2fnode_2fn1"},
			{"generic", set{"iss": "https://issuer.example/\x1b"}, `unknown issuer "https://issuer.example/\x1b"`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, c := range cases {
				check(t, trusting(c.kind, issuer), issuer.Token(usualClaims[c.kind], set{"iat": now.Unix()}, c.claims), now, c.want)
			}
		})
	}
	t.Run("an issuer moves", func(t *testing.T) {
		moved, claims := oidctest.New("https://new.example", audience), usualClaims["kubernetes"]
		st := trusting("kubernetes", issuer, moved)
		check(t, st, issuer.Token(claims), time.Now(), pod)
		check(t, st, moved.Token(claims), time.Now(), pod)
		check(t, st, issuer.Token(claims, set{"iss": moved.URL}), time.Now(), "signing key is unknown")
	})
}

func TestIDTokenSignatures(t *testing.T) {
	claims, rsaKey := usualClaims["generic"], must(rsa.GenerateKey(rand.Reader, 2048))
	with := func(algorithm string, key any) oidctest.Issuer {
		i := newIssuer()
		i.Key = jose.JSONWebKey{Key: key, Algorithm: algorithm, KeyID: "k"}
		return i
	}
	rs256, es384 := with("RS256", rsaKey), with("ES384", must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)))
	check(t, trusting("generic", es384), es384.Token(claims), time.Now(), "/1089")

	payload := strings.Split(rs256.Token(claims), ".")[1]
	keys := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a key URL was fetched") }))
	defer keys.Close()
	ownKey := new(jose.SignerOptions).WithHeader("jwk", es384.Key.Public()).WithHeader("jku", keys.URL)
	signed := must(must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES384, Key: es384.Key}, ownKey)).Sign(must(base64.RawURLEncoding.DecodeString(payload))))
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none","kid":"k"}`)) + "." + payload + "."
	for token, want := range map[string]string{
		rs256.Token(claims):                       "/1089",
		with("PS256", rsaKey).Token(claims):       "not a JWT signed with",
		with("HS256", rs256.JWKS()).Token(claims): "not a JWT signed with",
		unsigned:                        "not a JWT signed with",
		must(signed.CompactSerialize()): "signature is invalid",
		newIssuer().Token(claims):       "hexrd oidc sync",
	} {
		check(t, trusting("generic", rs256), token, time.Now(), want)
	}
}

func TestOnlySyncedKeysExpire(t *testing.T) {
	issuer := newIssuer()
	st, token := trusting("generic", issuer), issuer.Token(set{"sub": "a", "exp": 1 << 40})
	check(t, st, token, time.Now().Add(167*time.Hour), "/a")
	check(t, st, token, time.Now().Add(169*time.Hour), "seven days")
	st.Signers.Issuers[0].StaticKeys = true
	check(t, st, token, time.Now().Add(169*time.Hour), "/a")
}

func TestOnlySyncedKeysAreWorthWaitingFor(t *testing.T) {
	st, token := trusting("generic", newIssuer()), newIssuer().Token(set{"sub": "a"})
	for static, want := range map[bool]codes.Code{false: codes.Unavailable, true: codes.Unauthenticated} {
		st.Signers.Issuers[0].StaticKeys = static
		_, err := Verify(st, token, time.Now())
		if got, ok := errors.AsType[*refusal.Error](err); !ok || got.Code != want {
			t.Errorf("static keys %t: got %v, want %v", static, err, want)
		}
	}
}

func TestParseKeysSkipsUnusableKeys(t *testing.T) {
	good := newIssuer().Key
	keys := []any{
		good, // private
		jose.JSONWebKey{Key: good.Public().Key, Use: "enc"},
		jose.JSONWebKey{Key: must(rsa.GenerateKey(rand.Reader, 1024)).Public()},
		jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, 32)).Public()},
		jose.JSONWebKey{Key: []byte("symmetric")},
		set{"kty": "future"}, nil,
	}
	if got, err := ParseKeys(must(json.Marshal(set{"keys": keys}))); err == nil {
		t.Errorf("accepted %v", got)
	}
	if got, err := ParseKeys(must(json.Marshal(set{"keys": append(keys, good.Public())}))); len(got) != 1 || got[0].GetId() != good.KeyID {
		t.Errorf("got %v, %v", got, err)
	}
}

// FuzzEscape: every name gives a valid segment, from which the name can be recovered. So no two names collide.
func FuzzEscape(f *testing.F) {
	for _, name := range []string{".", "..", "a/b", "a_2fb", "*", "{agent}", "ü%"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		segment := oidcid.Escape(name)
		if back, _ := url.PathUnescape(strings.ReplaceAll(segment, "_", "%")); back != name || name != "" && spiffeid.ValidatePathSegment(segment) != nil {
			t.Errorf("%q became %q", name, segment)
		}
	})
}

func FuzzTokensAndKeys(f *testing.F) {
	trusted, forger := newIssuer(), newIssuer()
	forger.Key.KeyID = trusted.Key.KeyID
	st := trusting("github", trusted)
	f.Add(forger.Token(usualClaims["github"]))
	f.Add(string(forger.JWKS()))
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := Verify(st, text, time.Now()); err == nil {
			t.Errorf("accepted as %s", token.ID)
		}
		if keys, err := ParseKeys([]byte(text)); (err == nil) != (len(keys) > 0) {
			t.Errorf("%d keys, %v", len(keys), err)
		}
	})
}

package loginkey

import (
	"crypto/x509"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const pod, broker = "spiffe://test.example/oidc/k8s/ns/acme/sa/bot", "spiffe://test.example/hexr/broker/acme/b"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// trusting returns a state at the time 100, with the issuers 10 and 11 and the login key 20.
func trusting(k Key) *fsm.State {
	return &fsm.State{TrustDomain: "test.example", Time: 100, Signers: &fsmpb.Signers{
		Issuers: []*fsmpb.OIDCIssuer{{Number: 10, Name: "k8s"}, {Number: 11, Name: "other"}},
		Keys:    []*fsmpb.LoginKey{{Number: 20, PublicKey: k.Public}}, Last: 30,
	}}
}

func TestLoginCertificates(t *testing.T) {
	key, later := must(New()), time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		by   Key
		svid SVID
		want error
	}{
		"valid":                   {key, SVID{ID: pod, Expires: later, Signers: []uint64{20, 10}}, nil},
		"forged":                  {must(New()), SVID{ID: pod, Expires: later, Signers: []uint64{20, 10}}, ErrInvalid},
		"expired":                 {key, SVID{ID: pod, Expires: time.Now(), Signers: []uint64{20, 10}}, ErrInvalid},
		"a node":                  {key, SVID{ID: "spiffe://test.example/hexr/node/n1", Expires: later, Signers: []uint64{20, 10}}, ErrInvalid},
		"an operator":             {key, SVID{ID: "spiffe://test.example/hexr/operator/a", Expires: later, Signers: []uint64{20, 0}}, ErrInvalid},
		"no issuer":               {key, SVID{ID: pod, Expires: later, Signers: []uint64{20}}, ErrInvalid},
		"another issuer's ID":     {key, SVID{ID: pod, Expires: later, Signers: []uint64{20, 11}}, ErrInvalid},
		"a removed key":           {key, SVID{ID: pod, Expires: later, Signers: []uint64{30, 10}}, ErrInvalid},
		"a key lost in a restore": {key, SVID{ID: pod, Expires: later, Signers: []uint64{50, 10}}, ErrInvalid},
		"a key not applied yet":   {key, SVID{ID: pod, Expires: later, Signers: []uint64{100, 10}}, ErrTooNew},
	} {
		leaf := must(x509.ParseCertificate(must(c.by.Certificate(c.svid, must(New()).private.Public()))))
		if got, err := VerifyCertificate(trusting(key), leaf); !errors.Is(err, c.want) || err == nil && got.ID != pod {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestRememberedTokensAreCheckedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, tokens := must(New()), must(NewTokens())
		token := must(key.Token(SVID{ID: pod, Expires: time.Now().Add(time.Minute), Signers: []uint64{20, 10}}, broker))
		check := func(what string, st *fsm.State, audience string, want bool) {
			_, err := tokens.Verify(st, audience, token)
			if _, known := tokens.Known(st, audience, token); known != want || (err == nil) != want {
				t.Errorf("%s: known %t, %v", what, known, err)
			}
		}
		revoked := trusting(key)
		revoked.Signers.Issuers = nil
		check("valid", trusting(key), broker, true)
		check("another audience", trusting(key), "hexr-vault", false)
		check("revoked", revoked, broker, false)
		time.Sleep(time.Minute) // on synctest's clock
		check("expired", trusting(key), broker, false)
	})
}

func FuzzForgedSVIDs(f *testing.F) {
	st, forger, tokens := trusting(must(New())), must(New()), must(NewTokens())
	svid := SVID{ID: pod, Expires: time.Now().Add(time.Hour), Signers: []uint64{20, 10}}
	f.Add([]byte(must(forger.Token(svid, broker))))
	f.Add(must(forger.Certificate(svid, forger.private.Public())))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, err := tokens.Verify(st, broker, string(data))
		if leaf, _ := x509.ParseCertificate(data); leaf != nil {
			_, err = VerifyCertificate(st, leaf)
		}
		if err == nil {
			t.Error("accepted")
		}
	})
}
